// Programs that people would use instead, for `make bench`: Redlock of redsync, and leader election of client-go.
//
//	go redsync CANDIDATES LEASE-MS SECONDS REDIS-PORT…
//	go client-go CANDIDATES LEASE-MS SECONDS
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"
)

// A candidate waits until it leads. It leads until it resigns, or until it vanishes without a word and its lease ends.
type candidate func() (resign, vanish func())

func main() {
	log.SetFlags(0)
	klog.LogToStderr(false)
	klog.SetOutput(io.Discard)
	arguments := os.Args[2:]
	number := func(index int) int {
		value, err := strconv.Atoi(arguments[index])
		check(err)
		return value
	}
	switch os.Args[1] {
	case "redsync":
		lease := time.Duration(number(1)) * time.Millisecond
		measure(number(0), time.Duration(number(2))*time.Second, redlock(lease, arguments[3:]))
	case "client-go":
		lease := time.Duration(number(1)) * time.Millisecond
		measure(number(0), time.Duration(number(2))*time.Second, kubernetesLease(lease))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// measure lets the candidates lead in turn, and prints how long there was no leader, in milliseconds.
func measure(candidates int, span time.Duration, new func(name string) candidate) {
	type term struct {
		name           int
		since          time.Time
		resign, vanish func()
	}
	terms := make(chan term)
	stand := make([]candidate, candidates)
	start := func(name int) {
		resign, vanish := stand[name]()
		terms <- term{name, time.Now(), resign, vanish}
	}
	for name := range stand {
		stand[name] = new(fmt.Sprintf("candidate-%d", name))
		go start(name)
	}
	next := func(current term, leave func()) (term, float64) {
		// The others wait at different points of their retry interval.
		time.Sleep(time.Duration(10+rand.IntN(40)) * time.Millisecond)
		left := time.Now()
		leave()
		following := <-terms
		go start(current.name)
		return following, float64(following.since.Sub(left).Microseconds()) / 1e3
	}
	var handOvers []float64
	var gap float64
	current := <-terms
	for begun := time.Now(); time.Since(begun) < span || len(handOvers) < 10; {
		current, gap = next(current, current.resign)
		handOvers = append(handOvers, gap)
	}
	_, crash := next(current, current.vanish)
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{"handOvers": handOvers, "crash": crash}))
}

func redlock(lease time.Duration, ports []string) func(string) candidate {
	var pools []redsyncredis.Pool
	for _, port := range ports {
		pools = append(pools, goredis.NewPool(redis.NewClient(&redis.Options{Addr: "127.0.0.1:" + port})))
	}
	servers := redsync.New(pools...)
	return func(string) candidate {
		return func() (func(), func()) {
			mutex := servers.NewMutex("bench", redsync.WithExpiry(lease), redsync.WithTries(1<<30))
			check(mutex.Lock())
			return func() { _, err := mutex.Unlock(); check(err) }, func() {}
		}
	}
}

func client(qps float32) *kubernetes.Clientset {
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	check(err)
	config.QPS, config.Burst = qps, int(qps)
	return kubernetes.NewForConfigOrDie(config)
}

// mortalLock stops renewing and releasing the Lease when its owner is dead.
type mortalLock struct {
	resourcelock.LeaseLock
	isDead atomic.Bool
}

func (lock *mortalLock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	if lock.isDead.Load() {
		return errors.New("the owner is dead")
	}
	return lock.LeaseLock.Update(ctx, record)
}

// kubernetesLease divides the lease as the defaults of client-go do: 15 s, 10 s and 2 s.
func kubernetesLease(lease time.Duration) func(string) candidate {
	api := client(1000)
	return func(name string) candidate {
		return func() (func(), func()) {
			leads := make(chan struct{})
			running, stop := context.WithCancel(context.Background())
			lock := &mortalLock{LeaseLock: resourcelock.LeaseLock{
				LeaseMeta:  metav1.ObjectMeta{Namespace: "default", Name: "bench"},
				Client:     api.CoordinationV1(),
				LockConfig: resourcelock.ResourceLockConfig{Identity: name},
			}}
			elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
				Lock: lock, ReleaseOnCancel: true,
				LeaseDuration: lease, RenewDeadline: lease * 10 / 15, RetryPeriod: lease * 2 / 15,
				Callbacks: leaderelection.LeaderCallbacks{
					OnStartedLeading: func(context.Context) { close(leads) },
					OnStoppedLeading: func() {},
				},
			})
			check(err)
			go elector.Run(running)
			<-leads
			return stop, func() { lock.isDead.Store(true) }
		}
	}
}
