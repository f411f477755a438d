//! Decides which Redis server is active for each client of the app, and when an agent may commit a switchover.
//!
//! The operator cannot reach Redis, and agents get its file late. So it cannot take a permit back by deleting it. It
//! asks for a withdrawal, and waits until an agent reports whether that or the commit came first.
//! `tests/sim/src/switchover/operator.rs` is the model of these steps.
//!
//! * [`registers`] groups the clients that switch together, and their placements say what happens to their keys.
//! * [`obstacles`] finds the edits that cannot be exact. `role_moves` handles those.
//! * [`stages`] advances one switchover by the [`reports`] of the agents.
//!
//! The tests are in `tests/switchovers.rs`, because they follow an edit through its rollout.

mod notices;
mod obstacles;
mod registers;
mod reports;
mod stages;

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::{
    files::master_sets::unix_time,
    redis_client::RedisClient,
    role_move::MovedData,
    switchover::{
        ActiveServer, Commit, FinishedSwitchover, GivenUpSwitchover, NamedClients, Stage,
        SwitchedClient, Switchover, SwitchoverState,
    },
};

pub use self::obstacles::Obstacle;
use self::registers::{Register, registers};
pub use self::reports::SwitchoverReports;
pub use self::stages::pods_in_the_way;
use super::{move_notice::MoveNotice, placement::Placements};
use crate::{
    observed::{ObservedState, UsedBoot},
    validate::ValidatedCluster,
};

/// Result of this step.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Switchovers {
    /// State for the next `leader.json`.
    pub state: SwitchoverState,
    /// Roles whose server changes without a switchover, each with the reason.
    pub inexact: BTreeMap<String, Obstacle>,
    /// Servers that were active until now, by client, and whose switchover was given up. They still have the data.
    pub(super) given_up: BTreeMap<String, RedisClient>,
    /// Servers whose Secrets new pods need beside their own.
    pub(crate) borrowed: Vec<RedisClient>,
    pub(super) notices: Vec<MoveNotice>,
}

/// Returns the next state.
pub(super) fn plan(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    placements: &Placements,
) -> Switchovers {
    let file = observed.agent_file.as_ref();
    let mut planner = Planner {
        validated,
        placements,
        wanted: &placements.switching_clients(),
        observed,
        boots: observed.used_settings(),
        next: Switchovers {
            state: file.map_or_default(|file| file.switchovers.clone()),
            ..Switchovers::default()
        },
    };
    planner.end_permits();
    planner.learn_active_servers();
    planner.forget_unused_servers();
    let obstacles = planner.give_up_inexact();
    planner.advance(&obstacles);
    planner.finish(&obstacles)
}

struct Planner<'a> {
    validated: &'a ValidatedCluster,
    placements: &'a Placements,
    /// Clients of the resource that can switch.
    wanted: &'a NamedClients,
    observed: &'a ObservedState,
    /// Settings of the pods that exist or will be created.
    boots: Vec<UsedBoot<'a>>,
    next: Switchovers,
}

impl Planner<'_> {
    /// Applies the commits that agents report, and forgets the permits that can no longer lead to one.
    fn end_permits(&mut self) {
        for mut open in std::mem::take(&mut self.next.state.open) {
            let reports = SwitchoverReports::of(self.observed, &open);
            if let Some(commit) = reports.commit() {
                self.activate(&open, commit);
                continue;
            }

            reports.record_contact(&mut open, self.observed.at);
            let is_withdrawing = matches!(open.stage, Stage::Withdrawing(_));
            let is_lost = reports.is_new_server_lost(&open, self.observed.at);
            if reports.has_voided(&open.stage) {
                open.stage = Stage::Borrowing;
            } else if is_withdrawing && (self.is_abandoned(&open) || is_lost) {
                // Drop the switchover without waiting for the withdrawal. The user has abandoned it, or no agent can
                // read the register on the new server. The old server has the best data that is left.
                continue;
            }
            self.next.state.open.push(open);
        }
    }

    fn activate(&mut self, committed: &Switchover, commit: &Commit) {
        let all = &mut self.next.state.active;
        for client in &committed.clients {
            // After a forced commit, old pods may still use their own server. So none is active until they are gone.
            if let Some(before) = all.remove(&client.name)
                && commit.pause_ms.is_some()
            {
                let active = ActiveServer {
                    number: unix_time(self.observed.at).max(before.number + 1),
                    since: before.since,
                    location: committed.to.clone(),
                };
                all.insert(client.name.clone(), active);
            }
        }
        let roles = committed.roles();
        let mut shown_as = committed.shown_roles();
        if shown_as == roles {
            shown_as.clear();
        }
        let finished = FinishedSwitchover {
            roles,
            shown_as,
            from: committed.from.server.clone(),
            to: committed.to.server.clone(),
            at: self.observed.at,
            commit: commit.clone(),
        };
        self.next.notices.extend(notices::end(committed, &finished));

        self.next.state.finished.push(finished);
    }

    /// Records the server of a client as its active one if all pods name that server, and one of these pods has been
    /// ready.
    fn learn_active_servers(&mut self) {
        let Self { boots, wanted, .. } = self;
        let state = &mut self.next.state;
        state.active.retain(|name, _| {
            let is_used = boots
                .iter()
                .any(|used| used.boot.clients.contains_key(name));
            let is_switching = state.open.iter().any(|open| open.has_client(name));
            wanted.contains_key(name) || is_used || is_switching
        });

        // While keys or messages move, record no new active server. That would start a switchover, which would copy the
        // same keys as the move.
        let file = self.observed.agent_file.iter();
        let has_move = file
            .flat_map(|file| &file.moves)
            .any(|open| !matches!(open.data, MovedData::Jobs { .. }));

        // After a switchover was given up, the pods may still all name the old server, if the edit restarts no pod.
        // Recording that server as active again would start the same switchover again and again.
        let has_had_switchover = state.last_id > 0 || !state.given_up.is_empty();
        let was_given_up = |name: &str, server: &str| {
            let wanted = wanted.get(name);
            has_had_switchover && wanted.is_some_and(|wanted| wanted.location.server != server)
        };

        let ready = boots.iter().filter(|used| used.was_ready);
        for (name, client) in ready.flat_map(|used| &used.boot.clients) {
            let location = &client.location;
            if boots
                .iter()
                .filter_map(|used| used.boot.clients.get(name))
                .any(|other| other.location != *location)
            {
                continue;
            }
            match state.active.get_mut(name) {
                // The server is the same, but its login may have changed. No process borrows the server, so none needs
                // the old login.
                Some(active) if active.location.server == location.server => {
                    active.location = location.clone();
                    // A dropped switchover may have left a commit in its register. The number is part of the register's
                    // key, so raise it: the next switchover must not find that commit.
                    if !state.open.iter().any(|open| open.has_client(name)) {
                        active.number = active.number.max(state.last_id + 1);
                    }
                }
                None if !has_move && !was_given_up(name, &location.server) => {
                    let active = ActiveServer {
                        number: unix_time(self.observed.at),
                        since: unix_time(self.observed.at),
                        location: location.clone(),
                    };
                    state.active.insert(name.clone(), active);
                }
                Some(_) | None => {}
            }
        }
    }

    /// Plans no switchover for clients whose data has never been on their active server.
    ///
    /// If such a client is part of an open switchover that other clients need, it stays in that switchover, but its
    /// keys are not copied. Removing it would make the processes stop borrowing the old server for all clients of the
    /// register.
    fn forget_unused_servers(&mut self) {
        let stays = |name: &str| self.placements.stays(name);
        for Register { names, .. } in self.wanted_registers() {
            let SwitchoverState { active, open, .. } = &mut self.next.state;
            for name in names.iter().filter(|name| stays(name)) {
                let is_needed = open
                    .iter()
                    .filter(|open| open.has_client(name))
                    .any(|open| {
                        open.stage.permit().is_some()
                            || open.clients.iter().any(|client| !stays(&client.name))
                    });
                if !is_needed {
                    active.remove(name);
                }
            }
        }
    }

    /// Removes the active servers of clients whose edit cannot be exact. Their processes then use their own servers.
    fn give_up_inexact(&mut self) -> BTreeMap<String, Obstacle> {
        let obstacles = self.obstacles();
        let state = &self.next.state;

        // An agent with a permit overwrites keys on the new server. So no process may use it before the withdrawal.
        let has_permit = |name: &String| {
            state
                .open
                .iter()
                .any(|open| open.stage.permit().is_some() && open.has_client(name))
        };
        if obstacles.keys().any(has_permit) {
            return obstacles;
        }

        for open in &state.open {
            match open
                .clients
                .iter()
                .find_map(|client| obstacles.get(&client.name))
            {
                Some(Obstacle::OldServerRefuses(_)) | None => {}
                Some(obstacle) => self.next.notices.push(notices::given_up(open, obstacle)),
            }
        }
        // The test of an edit can find that the old server refuses new pods before any switchover is open. So go
        // through the wanted registers here, not through the open switchovers.
        for register in self.wanted_registers() {
            let obstacle = register.names.iter().find_map(|name| obstacles.get(name));
            if let Some(Obstacle::OldServerRefuses(reason)) = obstacle {
                self.fall_back_to_rollout(&register, reason);
            }
        }
        for name in obstacles.keys() {
            if let Some(active) = self.next.state.active.remove(name) {
                self.next
                    .given_up
                    .insert(name.clone(), active.location.client);
            }
        }
        obstacles
    }

    /// Lets the edit continue as a plain rollout, in which moves copy the keys as far as they can.
    fn fall_back_to_rollout(&mut self, register: &Register, reason: &str) {
        let clients = self.switched_clients(register);
        let notice = notices::plain_rollout(register, &clients, reason);
        self.next.state.given_up.push(GivenUpSwitchover {
            to: register.to.server.clone(),
            summary: notice.note.clone(),
        });
        self.next.notices.push(notice);
    }

    /// Opens and advances a switchover for each group of clients whose wanted server is not the active one.
    fn advance(&mut self, obstacles: &BTreeMap<String, Obstacle>) {
        let mut wanted = self.wanted_registers();
        wanted.retain(|register| {
            !register
                .names
                .iter()
                .any(|name| obstacles.contains_key(name))
        });

        let (still_wanted, unwanted): (Vec<_>, Vec<_>) = std::mem::take(&mut self.next.state.open)
            .into_iter()
            .partition(|open| wanted.iter().any(|register| register.is_of(open)));
        let withdrawing: Vec<_> = unwanted
            .into_iter()
            .filter_map(|open| {
                let stage = Stage::Withdrawing(open.stage.permit()?.to_owned());
                Some(Switchover { stage, ..open })
            })
            .collect();

        for register in wanted {
            // Until the withdrawal has ended, it is unknown which server is active.
            if register
                .names
                .iter()
                .any(|name| withdrawing.iter().any(|open| open.has_client(name)))
            {
                continue;
            }
            let known = still_wanted.iter().find(|open| register.is_of(open));
            let open = self.next_switchover(register, known);
            self.next.state.open.push(open);
        }
        self.next.state.open.extend(withdrawing);
    }

    fn wanted_registers(&self) -> Vec<Register> {
        let active = &self.next.state.active;
        registers(&self.validated.app.name, self.wanted, active)
    }

    fn switched_clients(&self, register: &Register) -> Vec<SwitchedClient> {
        self.placements
            .rows()
            .filter(|(name, _)| register.names.contains(name))
            .filter_map(|(_, row)| row.switched.clone())
            .collect()
    }

    fn next_switchover(&mut self, register: Register, known: Option<&Switchover>) -> Switchover {
        let active = &self.next.state.active;
        let active = register.names.iter().filter_map(|name| active.get(name));
        let data_since = active.map(|active| active.since).max().unwrap_or_default();
        let mut open = Switchover {
            id: known.map_or_else(|| self.new_id(), |known| known.id),
            clients: self.switched_clients(&register),
            register: register.key,
            from: register.from,
            to: register.to,
            stage: known.map_or(Stage::Borrowing, |known| known.stage.clone()),
            has_reached_old: known.is_some_and(|known| known.has_reached_old),
            data_since,
            old_silent_since: known.and_then(|known| known.old_silent_since),
            new_silent_since: known.and_then(|known| known.new_silent_since),
            is_confirmed: false,
            skips_keys: false,
            skip_id: known.and_then(|known| known.skip_id),
        };
        let reports = SwitchoverReports::of(self.observed, &open);
        self.apply_confirmations(&mut open, known, &reports);
        open.stage = self.next_stage(&open, &reports);
        if known.is_none() {
            self.next.notices.extend(notices::start(&open));
        }
        open
    }

    /// Applies the user's confirmations to a switchover.
    ///
    /// A user can confirm two things: that the keys belong to this app, and that keys which cannot be copied may be
    /// skipped. The first must not imply the second. So if keys need skipping after the ownership was confirmed, the
    /// second confirmation gets an ID of its own, `skip_id`.
    fn apply_confirmations(
        &mut self,
        open: &mut Switchover,
        known: Option<&Switchover>,
        reports: &SwitchoverReports<'_>,
    ) {
        let was_confirmed = known.is_some_and(|known| known.is_confirmed);
        let was_skipping = known.is_some_and(|known| known.skips_keys);
        if reports.can_skip_keys() && was_confirmed && !was_skipping && open.skip_id.is_none() {
            open.skip_id = Some(self.new_id());
        }

        let confirmed = &self.validated.requests.confirmed_moves;
        let is_id_confirmed = is_named(open, open.id, confirmed);
        open.skips_keys = match open.skip_id {
            Some(skip_id) => is_named(open, skip_id, confirmed),
            None => is_id_confirmed && (was_skipping || reports.can_skip_keys()),
        };
        // Both confirmations use the same annotation, so the second overwrites the first. Skipping keys therefore
        // confirms the ownership too.
        open.is_confirmed = is_id_confirmed || open.skips_keys;
    }

    /// Returns an ID that no move and no switchover has had, so that an annotation names only one of them.
    fn new_id(&mut self) -> u64 {
        let file = self.observed.agent_file.iter();
        let moves = file.flat_map(|file| &file.moves).map(|open| open.id);
        let last_id = &mut self.next.state.last_id;
        let first_free = moves.fold(*last_id, u64::max) + 1;
        *last_id = first_free.max(unix_time(self.observed.at));
        *last_id
    }

    fn is_abandoned(&self, open: &Switchover) -> bool {
        is_named(open, open.id, &self.validated.requests.abandoned_moves)
    }

    fn finish(mut self, obstacles: &BTreeMap<String, Obstacle>) -> Switchovers {
        // If the commit wins against a withdrawal, the pods of the next edit borrow the new server.
        let state = &self.next.state;
        let may_become_active = state
            .open
            .iter()
            .filter(|open| matches!(open.stage, Stage::Withdrawing(_)))
            .map(|open| open.to.client.clone());
        let active = self
            .wanted_registers()
            .into_iter()
            .map(|register| register.from.client);
        self.next.borrowed = active.chain(may_become_active).collect();

        let state = &mut self.next.state;
        for finished in &mut state.finished {
            let still_there: Vec<_> = self
                .wanted
                .iter()
                .filter(|(name, client)| {
                    let active = state.active.get(*name);
                    let location = active.map_or(&client.location, |active| &active.location);
                    location.server == finished.to
                })
                .collect();
            let has_client =
                |role: &String| still_there.iter().any(|(_, client)| client.role == *role);
            finished.roles.retain(has_client);
            finished.shown_as.retain(|shown| {
                has_client(shown) || still_there.iter().any(|(name, _)| *name == shown)
            });
        }
        state.finished.retain(|finished| !finished.roles.is_empty());
        state.given_up.retain(|GivenUpSwitchover { to, .. }| {
            self.wanted
                .values()
                .any(|client| client.location.server == *to)
                && state.open.iter().all(|open| open.to.server != *to)
        });
        self.next.inexact = self.inexact_roles(obstacles);
        self.next
            .inexact
            .retain(|role, _| !self.placements.stays(role));
        self.next
    }
}

/// Returns whether a request names this ID, and any role of the switchover.
fn is_named(open: &Switchover, id: u64, requests: &BTreeSet<(String, u64)>) -> bool {
    open.roles()
        .into_iter()
        .any(|role| requests.contains(&(role, id)))
}
