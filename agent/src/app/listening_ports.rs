//! Finds the ports on which other processes of the pod listen. If the app's port is closed, one of them is usually the
//! right one.

use std::collections::BTreeSet;
use std::fs;

/// Maximum number of ports that are worth naming. A pod in the network of its node sees all ports of that node.
const MAX_PORTS: usize = 3;

/// State of a listening socket in the tables of Linux.
const LISTEN: &str = "0A";

/// Returns the ports as a list for people. `None` if there are none or many, or if the system does not show them.
pub(super) fn of_others() -> Option<String> {
    // These files are in memory, so reading them does not block. Other systems lack them, and then get no hint.
    let own: BTreeSet<_> = fs::read_dir("/proc/self/fd")
        .ok()?
        .flatten()
        .filter_map(|descriptor| fs::read_link(descriptor.path()).ok())
        .map(|target| target.to_string_lossy().into_owned())
        .collect();
    let tables: String = ["/proc/net/tcp", "/proc/net/tcp6"]
        .map(fs::read_to_string)
        .into_iter()
        .flatten()
        .collect();
    describe(&tables, &own)
}

fn describe(tables: &str, own: &BTreeSet<String>) -> Option<String> {
    let port = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [_, local, _, LISTEN, _, _, _, _, _, inode, ..]
            if !own.contains(&format!("socket:[{inode}]")) =>
        {
            u16::from_str_radix(local.rsplit_once(':')?.1, 16).ok()
        }
        _ => None,
    };
    let ports: BTreeSet<_> = tables.lines().filter_map(port).collect();
    if ports.is_empty() || ports.len() > MAX_PORTS {
        return None;
    }
    let ports: Vec<_> = ports.iter().map(u16::to_string).collect();
    Some(ports.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_listening_ports_of_other_processes_are_named() {
        let line = |port: u16, state: &str, inode: u16| {
            format!("0: 00000000:{port:04X} 00000000:0000 {state} 0:0 00:0 0 0 0 {inode} 1\n")
        };
        let own = BTreeSet::from(["socket:[1]".to_owned()]);
        let agent = line(7070, LISTEN, 1) + &line(40_000, "01", 2);
        assert_eq!(describe(&agent, &own), None);

        let app = agent + &line(7002, LISTEN, 3) + &line(7002, LISTEN, 4);
        assert_eq!(describe(&app, &own).as_deref(), Some("7002"));

        let node = [22, 80, 443].map(|port| line(port, LISTEN, port)).concat();
        assert_eq!(describe(&(app + &node), &own), None);
    }
}
