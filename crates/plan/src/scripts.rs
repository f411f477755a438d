//! Embeds the scripts that a boot `ConfigMap` brings into the pods.

macro_rules! scripts {
    (in $folder:literal: $($name:literal),+) => {
        [$(($name, include_str!(concat!("../../../preload/", $folder, $name)))),+]
    };
    ($($name:literal),+) => {
        scripts!(in "": $($name),+)
    };
}

/// Preload script for `CabloyJS` apps, and the files that it loads.
pub const PRELOAD: [(&str, &str); 42] = scripts!(
    "preload.cjs",
    "adoption.cjs",
    "agent.cjs",
    "blocking-read.cjs",
    "boot-files.cjs",
    "borrow.cjs",
    "bullmq.cjs",
    "cabloy4-clients.cjs",
    "cabloy4-config.cjs",
    "cabloy4.cjs",
    "clients.cjs",
    "compare-servers.cjs",
    "connect-gate.cjs",
    "debounce.cjs",
    "drain.cjs",
    "hooks.cjs",
    "leader-file.cjs",
    "master-timeout.cjs",
    "member.cjs",
    "migrations.cjs",
    "old-connection.cjs",
    "own-jobs.cjs",
    "own-places.cjs",
    "private-names.cjs",
    "redis-commands.cjs",
    "redis-options.cjs",
    "report.lua",
    "running-startups.cjs",
    "schedule-rules.cjs",
    "schedule-store.cjs",
    "schedules.cjs",
    "side-by-side.cjs",
    "startups.cjs",
    "stop-signals.cjs",
    "switchover.cjs",
    "tick-claims.cjs",
    "twin.cjs",
    "vona-app.cjs",
    "vona-clients.cjs",
    "vona-config.cjs",
    "vona.cjs",
    "workers.cjs"
);

/// Scripts that run commands. Only pods with a command get them.
pub const RUNNER: [(&str, &str); 9] = scripts!(
    in "runner/":
    "command.cjs",
    "container.cjs",
    "environment.cjs",
    "hold.cjs",
    "memory.cjs",
    "output.cjs",
    "runner.cjs",
    "shutdown.cjs",
    "wait.cjs"
);
