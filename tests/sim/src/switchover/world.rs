//! One state of pods, movers, operator and servers, and the steps to other states.
//!
//! Each message is sent in one step and arrives in a later one, so any other step can come between.

use std::collections::BTreeMap;

use super::data::{Command, Data, Server, Value};
use super::mover::{Mover, Phase};
use super::operator::{Active, Operator, PodFile, Switch};
use super::process::{Borrower, Process};
use super::register::{
    Answer, ENDED_MEMBER, HoldId, MemberId, MemberReport, MoverId, Register, RegisterName,
};
use super::rule::{Rule, Rules};
use super::scenario::{Budget, Scenario, Start};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// A person writes the scenario's next server into the resource.
    Edit,
    Operator(OperatorStep),
    /// A pod of any revision appears, by a rollout or by `kubectl rollout undo`.
    CreatePod(MemberId, Server),
    Pod(MemberId, PodStep),
    Mover(MoverId, MoverStep),
    /// The command of a process that has ended arrives.
    ExecuteOrphan,
    /// An agent writes the withdrawal into the register.
    WriteWithdrawal,
    ExpireHold,
    RemoveSilent(MemberId),
    /// The new server loses its data before the commit.
    EmptyNewServer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OperatorStep {
    Announce,
    Permit,
    Withdraw,
    ReadRegisterStatus,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PodStep {
    UpdateFile,
    Start,
    Send,
    Execute,
    Report,
    /// The report reaches the register, or its answer reaches the process.
    Deliver,
    LoseReport,
    ConfirmHold,
    ExpireLease,
    Crash,
    Delete,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MoverStep {
    /// It reads the current permit. If it was at work, this is a crash and a restart.
    ReadPermit,
    Advance,
    SetHold,
    Commit,
}

impl Step {
    /// Lists each step of a scenario. [`World::take`] refuses those that a state does not allow.
    pub(super) fn all(scenario: &Scenario, steps: &mut Vec<Self>) {
        use {MoverStep as M, OperatorStep as O, PodStep as P};

        steps.extend([
            Self::Edit,
            Self::ExecuteOrphan,
            Self::WriteWithdrawal,
            Self::ExpireHold,
            Self::EmptyNewServer,
            Self::RemoveSilent(ENDED_MEMBER),
        ]);
        steps.extend(
            [O::Announce, O::Permit, O::Withdraw, O::ReadRegisterStatus].map(Self::Operator),
        );
        for pod in 0..scenario.pods {
            steps.extend([Server::A, Server::B, Server::C].map(|own| Self::CreatePod(pod, own)));
            steps.push(Self::RemoveSilent(pod));
            let pod_steps = [
                P::UpdateFile,
                P::Start,
                P::Send,
                P::Execute,
                P::Report,
                P::Deliver,
                P::LoseReport,
                P::ConfirmHold,
                P::ExpireLease,
                P::Crash,
                P::Delete,
            ];
            steps.extend(pod_steps.map(|step| Self::Pod(pod, step)));
        }
        for mover in 0..scenario.movers {
            steps.extend(
                [M::ReadPermit, M::Advance, M::SetHold, M::Commit]
                    .map(|step| Self::Mover(mover, step)),
            );
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Pod {
    own: Server,
    file: PodFile,
    process: Option<Process>,
    /// Command on its way.
    command: Option<(Server, Command)>,
    /// Report or answer on its way.
    exchange: Option<Exchange>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Exchange {
    Report(MemberReport),
    Answer(Answer),
}

impl Pod {
    fn new(own: Server, file: PodFile) -> Self {
        Self {
            own,
            file,
            process: None,
            command: None,
            exchange: None,
        }
    }

    fn borrower(&mut self) -> Option<&mut Borrower> {
        match &mut self.process {
            Some(Process::Borrowing(borrower)) => Some(borrower),
            Some(Process::Direct(_)) | None => None,
        }
    }

    /// Returns whether a lease from an earlier report may still bring a command to the old server. That ends within 10
    /// s.
    fn uses_lease(&self, register: RegisterName) -> bool {
        let Some(Process::Borrowing(borrower)) = self.process else {
            return false;
        };
        let awaits_lease = matches!(self.exchange, Some(Exchange::Answer(_)));
        borrower.register == register
            && (borrower.has_lease || awaits_lease || self.command.is_some())
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    data: Data,
    operator: Operator,
    registers: BTreeMap<RegisterName, Register>,
    pods: [Option<Pod>; 2],
    movers: [Option<Mover>; 2],
    /// Command on its way from a process that has ended.
    orphan: Option<(Server, Command)>,
    /// Server of the last commit. Only the invariants read it.
    committed: Server,
    edits: usize,
    commands: usize,
    left: Budget,
}

/// Uses up one unit of a budget, or refuses the step.
fn spend(left: &mut u8) -> Option<()> {
    *left = left.checked_sub(1)?;
    Some(())
}

/// Refuses the step unless the condition holds.
fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}

impl World {
    pub(super) fn start(scenario: &Scenario, rules: Rules) -> Self {
        let first_edit = scenario.edits[0];
        let operator = Operator {
            desired: first_edit,
            active: PodFile::INITIAL.active,
            switch: Switch::None,
        };
        let mut world = Self {
            data: Data::INITIAL,
            operator,
            registers: BTreeMap::new(),
            pods: [None; 2],
            movers: [None; 2],
            orphan: None,
            committed: Server::A,
            edits: 1,
            commands: 0,
            left: scenario.budget,
        };
        let (own, count) = match scenario.start {
            Start::OldPod => (Server::A, 1),
            Start::NewPods => (first_edit, scenario.pods),
        };
        for pod in &mut world.pods[..count] {
            *pod = Some(Pod {
                process: Process::start(own, operator.file(), rules),
                ..Pod::new(own, operator.file())
            });
        }
        world
    }

    pub(super) fn keeps_data(&self) -> bool {
        self.data.is_current(self.committed)
    }

    pub(super) fn reads_are_current(&self, rules: Rules) -> bool {
        self.pods
            .iter()
            .flatten()
            .filter_map(|pod| pod.process)
            .filter_map(|process| process.destination(rules))
            .all(|server| self.data.is_current(server))
    }

    pub(super) fn has_finished(&self, scenario: &Scenario) -> bool {
        let Operator {
            desired, active, ..
        } = self.operator;
        let mut pods = self.pods.iter().flatten();
        self.edits == scenario.edits.len()
            && self.commands == scenario.commands.len()
            && active
                == Active {
                    server: desired,
                    number: scenario.commits,
                }
            && pods.any(|pod| pod.process == Some(Process::Direct(desired)))
    }

    /// Returns `None` if the step is not possible in this state.
    pub(super) fn take(&mut self, step: Step, scenario: &Scenario, rules: Rules) -> Option<()> {
        match step {
            Step::Edit => {
                self.operator.desired = *scenario.edits.get(self.edits)?;
                self.edits += 1;
            }
            Step::Operator(step) => self.step_operator(step, rules)?,
            Step::CreatePod(id, own) => {
                let has_revision = own == Server::A || scenario.edits[..self.edits].contains(&own);
                require(has_revision && self.pods[id].is_none())?;
                spend(&mut self.left.new_pods)?;
                self.pods[id] = Some(Pod::new(own, self.operator.file()));
            }
            Step::Pod(id, step) => self.step_pod(id, step, scenario, rules)?,
            Step::Mover(id, step) => self.step_mover(id, step, rules)?,
            Step::ExecuteOrphan => {
                let (server, command) = self.orphan.take()?;
                self.execute(server, command);
            }
            Step::WriteWithdrawal => {
                let Switch::Withdrawing(permit) = self.operator.switch else {
                    return None;
                };
                self.register(permit.register)
                    .withdraw(permit.incarnation, rules);
            }
            Step::ExpireHold => require(self.registers.values_mut().any(Register::expire_hold))?,
            Step::RemoveSilent(id) => self.remove_silent(id, rules)?,
            Step::EmptyNewServer => {
                let name = self
                    .operator
                    .active
                    .register_on(self.operator.desired, rules);
                require(
                    name.server != self.committed && name.server != self.operator.active.server,
                )?;
                spend(&mut self.left.data_losses)?;
                self.register(name).empty();
                self.data.set(name.server, Value::Absent);
            }
        }
        // A register that was only looked at must not make a state differ.
        self.registers
            .retain(|_, register| *register != Register::default());
        Some(())
    }

    fn register(&mut self, name: RegisterName) -> &mut Register {
        self.registers.entry(name).or_default()
    }

    fn execute(&mut self, server: Server, command: Command) {
        self.data.execute(server, command);
        for mover in self.movers.iter_mut().flatten() {
            if let Phase::Write(value) = &mut mover.phase {
                value.outdate();
            }
        }
    }

    fn remove_silent(&mut self, id: MemberId, rules: Rules) -> Option<()> {
        let (name, register) = self
            .registers
            .iter_mut()
            .find(|(_, register)| register.has_member(id))?;
        let may_still_write = match self.pods.get(id) {
            Some(pod) => pod.is_some_and(|pod| pod.uses_lease(*name)),
            None => self.orphan.is_some(),
        };
        require(!may_still_write)?;
        spend(&mut self.left.silences)?;
        register.remove_silent(id, rules);
        Some(())
    }

    fn step_operator(&mut self, step: OperatorStep, rules: Rules) -> Option<()> {
        let servers = self.pods.map(|pod| pod.map(|pod| pod.own));
        match step {
            OperatorStep::Announce => self.operator.announce(),
            OperatorStep::Permit => {
                let name = self
                    .operator
                    .active
                    .register_on(self.operator.desired, rules);
                let incarnation = self.register(name).incarnation();
                self.operator
                    .permit(servers.into_iter().flatten(), incarnation, rules)?;
                spend(&mut self.left.permits)?;
            }
            OperatorStep::Withdraw => {
                let target = self.operator.file().announced?;
                let has_other_pod = servers.into_iter().flatten().any(|own| own != target);
                require(target != self.operator.desired || has_other_pod)?;
                self.operator.withdraw(rules);
            }
            OperatorStep::ReadRegisterStatus => {
                let permit = self.operator.open_permit()?;
                let register = self.registers.entry(permit.register).or_default();
                self.operator.on_register_status(permit, register);
            }
        }
        Some(())
    }

    fn step_pod(
        &mut self,
        id: MemberId,
        step: PodStep,
        scenario: &Scenario,
        rules: Rules,
    ) -> Option<()> {
        let mut pod = self.pods[id]?;
        match step {
            PodStep::UpdateFile => {
                // Only a starting process reads the file.
                require(pod.process.is_none())?;
                pod.file = self.operator.file();
            }
            PodStep::Start => {
                require(pod.process.is_none())?;
                pod.process = Some(Process::start(pod.own, pod.file, rules)?);
            }
            PodStep::Send => {
                require(pod.command.is_none())?;
                let command = *scenario.commands.get(self.commands)?;
                pod.command = Some((pod.process?.destination(rules)?, command));
                self.commands += 1;
            }
            PodStep::Execute => {
                let (server, command) = pod.command.take()?;
                self.execute(server, command);
                if let Some(borrower) = pod.borrower() {
                    borrower.on_command_answered(rules);
                }
            }
            PodStep::Report => {
                require(pod.exchange.is_none())?;
                let borrower = pod.borrower()?;
                let report = borrower.next_report();
                if scenario.has_late_reports {
                    pod.exchange = Some(Exchange::Report(report));
                } else {
                    let answer = self.register(borrower.register).report(id, report);
                    pod.process.as_mut()?.on_answer(answer);
                }
            }
            PodStep::Deliver => match pod.exchange.take()? {
                Exchange::Report(report) => {
                    let answer = self.register(pod.borrower()?.register).report(id, report);
                    pod.exchange = Some(Exchange::Answer(answer));
                }
                Exchange::Answer(answer) => pod.process.as_mut()?.on_answer(answer),
            },
            PodStep::LoseReport => {
                let Exchange::Report(report) = pod.exchange.take()? else {
                    return None;
                };
                spend(&mut self.left.lost_reports)?;
                pod.borrower()?.on_report_failed(report, rules);
            }
            PodStep::ConfirmHold => {
                require(pod.command.is_none() || !rules.enforce(Rule::DrainBeforeConfirming))?;
                pod.borrower()?.confirm_hold()?;
            }
            PodStep::ExpireLease => {
                // The end of a lease allows no other step than these two, so other scenarios can do without it.
                require(scenario.budget.silences > 0 || scenario.budget.data_losses > 0)?;
                pod.borrower()?.has_lease = false;
                // An answer that comes this late gives no lease, and so counts as lost.
                pod.exchange
                    .take_if(|exchange| matches!(exchange, Exchange::Answer(_)));
            }
            PodStep::Crash => {
                pod.process?;
                spend(&mut self.left.crashes)?;
                self.end_process(id, &mut pod)?;
            }
            PodStep::Delete => {
                spend(&mut self.left.deleted_pods)?;
                self.end_process(id, &mut pod)?;
                self.pods[id] = None;
                return Some(());
            }
        }
        if pod.process.is_some() && self.left.crashes == 0 {
            // Nothing reads the file again, so it must not make states differ.
            pod.file = PodFile::INITIAL;
        }
        self.pods[id] = Some(pod);
        Some(())
    }

    /// Its last command may still arrive, and nobody reports that key.
    fn end_process(&mut self, id: MemberId, pod: &mut Pod) -> Option<()> {
        if let Some(command) = pod.command {
            require(self.orphan.is_none())?;
            self.orphan = Some(command);
        }
        for register in self.registers.values_mut() {
            register.retire(id);
        }
        *pod = Pod::new(pod.own, pod.file);
        Some(())
    }

    /// Returns whether a command can reach the old server from a process that the register does not know. That ends
    /// within 10 s.
    fn has_unknown_writer(&self, name: RegisterName) -> bool {
        let is_member = |id| {
            self.registers
                .get(&name)
                .is_some_and(|register| register.has_member(id))
        };
        let mut pods = self.pods.iter().enumerate();
        self.orphan.is_some()
            || pods.any(|(id, pod)| !is_member(id) && pod.is_some_and(|pod| pod.uses_lease(name)))
    }

    fn step_mover(&mut self, id: MoverId, step: MoverStep, rules: Rules) -> Option<()> {
        if step == MoverStep::ReadPermit {
            let Switch::Permitted(permit) = self.operator.switch else {
                return None;
            };
            self.movers[id] = Some(Mover::new(permit, rules));
            return Some(());
        }

        let mut mover = self.movers[id]?;
        let name = mover.permit.register;
        let has_unknown_writer = self.has_unknown_writer(name);
        let register = self.registers.entry(name).or_default();
        match step {
            MoverStep::ReadPermit => {}
            MoverStep::Advance => {
                require(mover.phase != Phase::Wait || !has_unknown_writer)?;
                mover.advance(id, register, &mut self.data, rules);
            }
            MoverStep::SetHold => {
                // The control only postpones the wait from the copy to the hold. That must not be enough.
                require(rules.enforce(Rule::WaitBeforeCopy) || !has_unknown_writer)?;
                spend(&mut self.left.holds)?;
                require(mover.set_hold(id, register, HoldId(self.left.holds), rules))?;
            }
            MoverStep::Commit => {
                require(mover.try_commit(id, register, rules))?;
                self.data.commit(self.committed, name.server, rules);
                self.committed = name.server;
            }
        }
        self.movers[id] = (mover.phase != Phase::Done).then_some(mover);
        Some(())
    }
}
