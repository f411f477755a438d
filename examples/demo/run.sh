#!/bin/sh
# Shows the whole product on a real cluster. `make demo` calls it. The cluster is
#
# - the current one of kubectl, only with USE_KUBECONFIG=1. REGISTRY=registry.example.com/team says where it finds the images.
# - or a new one of kind, if kind and Docker are installed,
# - or a node of the tests: that of CABLOY_NODE, or a new one. The first run downloads or compiles Kubernetes.
#
# KEEP=1 leaves everything running.
set -eu
cd "$(dirname "$0")/../.."
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
registry=localhost
namespace=cabloy-demo
began=$(date +%s)
followers=

step() {
    printf '\n\033[1m[%3s s] %s\033[0m\n' $(($(date +%s) - began)) "$*"
}

run() {
    step "$ $*"
    "$@"
}

# Prints the log of a Deployment's app while a command runs. Pods that are starting or ending have no log to follow.
with_log() {
    pods=$(kubectl get pods --selector "app=$1" --field-selector status.phase=Running --output \
        'go-template={{range .items}}{{if not .metadata.deletionTimestamp}}{{.metadata.name}} {{end}}{{end}}')
    shift
    for pod in $pods; do
        kubectl logs "$pod" --container app --follow --since 1s &
        followers="$followers $!"
    done
    "$@"
    stop_log
}

stop_log() {
    for follower in $followers; do
        { kill "$follower" && wait "$follower"; } 2>/dev/null || true
    done
    followers=
}

# Prints a figure that the app tickets has counted.
result() {
    kubectl exec deployment/redis -- redis-cli -n 3 hget results "$1"
}

remove_app() {
    run kubectl delete cabloyclusters --all --namespace "$namespace" --timeout 2m
    run helm uninstall cabloy-operator --namespace "$namespace" --wait
    run kubectl delete namespace "$namespace"
    run kubectl delete customresourcedefinition cabloyclusters.cabloy.io
}

# A copy, because the default namespace of the context changes below.
use_kubeconfig() {
    config=$(mktemp)
    KUBECONFIG=$1 kubectl config view --raw --flatten >"$config"
    export KUBECONFIG="$config"
}

need_clients() {
    for tool in kubectl helm; do
        command -v $tool >/dev/null || { echo "$tool is missing: install kubectl and Helm" >&2; exit 1; }
    done
}

# The pods of the app tickets get their code from a ConfigMap, so it becomes one file with ioredis.
command -v npm >/dev/null || { echo "npm is missing: install Node.js 26 or later" >&2; exit 1; }
run npm ci --prefix examples/demo/switchover --ignore-scripts --no-audit --no-fund
run npm run --prefix examples/demo/switchover --silent bundle

# A shell often exports KUBECONFIG for a cluster that matters, so that alone is no request.
if [ "${USE_KUBECONFIG:-}" = 1 ]; then
    need_clients
    registry=${REGISTRY:-$registry}
    use_kubeconfig "${KUBECONFIG:-$HOME/.kube/config}"
    clean_up() { remove_app; }
elif [ -z "${CABLOY_NODE:-}" ] && kind version >/dev/null 2>&1 && docker info >/dev/null 2>&1; then
    docker buildx version >/dev/null 2>&1 || { echo "Docker lacks Buildx: install that plugin" >&2; exit 1; }
    need_clients
    for program in operator agent; do
        run docker build --target "$program" --tag "$registry/cabloy-$program:$version" .
    done
    use_kubeconfig /dev/null
    run kind create cluster --name "$namespace"
    clean_up() { run kind delete cluster --name "$namespace"; }
    run kind load docker-image --name "$namespace" "$registry/cabloy-operator:$version" "$registry/cabloy-agent:$version" ||
        { clean_up; exit 1; }
elif [ "$(uname -s)" != Linux ]; then
    echo "The demo needs a cluster: install kind, kubectl and Helm and start Docker, or set USE_KUBECONFIG=1" >&2
    exit 1
else
    [ -n "${CABLOY_NODE:-}" ] || echo "kind is missing or Docker does not run, so the demo starts a node on this machine"
    make --no-print-directory setup
    cargo build --workspace --locked --bin cabloy --bin cabloy-agent --bin cabloy-operator --bin cabloy-test-cluster
    cluster=$PWD/target/debug/cabloy-test-cluster
    node=${CABLOY_NODE:-$HOME/.cabloy-demo}
    PATH=$("$cluster" build):$PWD/target/debug:$PATH
    if [ -n "${CABLOY_NODE:-}" ]; then
        clean_up() { remove_app; }
    else
        clean_up() { run "$cluster" down --dir "$node"; }
        run "$cluster" up --shape node --dir "$node" --detach
    fi
    run "$cluster" images --dir "$node"
    use_kubeconfig "$node/kubeconfig"
fi

# Another operator is in use there. Do not touch it.
if kubectl get customresourcedefinition cabloyclusters.cabloy.io >/dev/null 2>&1; then
    echo "This cluster has the operator already. Try the sample app there: see docs/start/install.md" >&2
    exit 1
fi
if [ "${KEEP:-}" = 1 ]; then
    trap 'stop_log; echo; echo "Everything is left running: export KUBECONFIG=$KUBECONFIG PATH=$PATH"' EXIT
else
    trap 'stop_log; clean_up; rm -f "$KUBECONFIG"' EXIT
fi
trap 'exit 130' INT TERM

run kubectl create namespace "$namespace"
kubectl config set-context --current --namespace "$namespace" >/dev/null

step "A sample app, and the operator. The app has no code for it"
run kubectl apply --filename examples/demo
run helm install cabloy-operator charts/cabloy-operator --namespace "$namespace" --wait \
    --set "image.repository=$registry/cabloy-operator" --set "agent.image.repository=$registry/cabloy-agent"
run kubectl rollout status deployment/shop-web --timeout 5m

step "One resource. It becomes a ConfigMap for each role, an agent in each pod, and one leader"
cat examples/shop.yaml
run kubectl apply --filename examples/shop.yaml
run kubectl wait cabloycluster/shop --for condition=Ready --timeout 5m
run kubectl rollout status deployment/shop-web --timeout 5m
run kubectl get cabloyclusters,configmaps,pods

step "The startup task ran once, before the new pods took traffic. The schedule runs on the leader"
with_log shop-web sleep 3

step "The pod of the leader ends, and another pod continues"
run kubectl delete --wait=false pod "$(kubectl get cabloycluster shop --output 'jsonpath={.status.leader.pod}')"
with_log shop-web sleep 5

step "A second app sells numbered tickets under a lock, and checks each result"
run kubectl create configmap tickets-code --from-file target/demo/bootstrap.js
run kubectl apply --filename examples/demo/switchover/tickets.yaml
run kubectl wait cabloycluster/tickets --for condition=Ready --timeout 5m
run kubectl rollout status deployment/tickets-web --timeout 5m
with_log tickets-web sleep 5

step "One edit moves it to another Redis server. The new pods use the old server until all switch at one instant"
run kubectl patch cabloycluster tickets --type merge --patch '{"spec":{"redis":{"host":"redis-other"}}}'
generation=$(kubectl get cabloycluster tickets --output 'jsonpath={.metadata.generation}')
kubectl wait cabloycluster/tickets --for "jsonpath={.status.observedGeneration}=$generation" --timeout 1m >/dev/null
run kubectl wait cabloycluster/tickets --for condition=RolledOut --timeout 5m
with_log tickets-web run kubectl wait cabloycluster/tickets --for condition=DataMoved --timeout 5m

step "The app works on redis-other now, and its numbers continue"
with_log tickets-web sleep 5
if command -v cabloy >/dev/null; then
    run cabloy status --app tickets
else
    run kubectl get events --field-selector reason=SwitchedOver --output custom-columns=MESSAGE:.message
fi

wrong=$(result wrong)
step "Done: $wrong wrong results in $(result tickets) tickets"
[ "$wrong" = 0 ]
