//! Applies a file, and the requests of the user, to the agents of `cabloy dev`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use cabloy_crds::resource::{CabloyCluster, status::RequestStatus};
use cabloy_model::{
    files::agent_config::{AgentFile, Queues, commands::CommandsFile, target::Target},
    reports::agent_status::AgentStatus,
    request::{Request, RequestState, unused_id},
};
use cabloy_plan::{ObservedState, PollResult, settle_requests};
use jiff::Timestamp;
use kube::ResourceExt as _;
use tempfile::TempDir;

use super::agent_files::{self, Laptop};
use super::header_secrets;
use super::log::{Line, leads};
use super::preview::Preview;
use crate::exit_code::Failure;
use crate::manifest::Manifest;
use crate::model::app::build::validated;
use crate::spec_diff::differences;
use crate::user_request::{self, Edit, UserRequest};

/// Namespace of a resource that names none.
const NAMESPACE: &str = "dev";

/// Files of the agents, and what they were made of.
#[derive(Debug)]
pub struct Session {
    laptop: Laptop,
    path: PathBuf,
    /// Name of the `CabloyCluster`, if the file has several.
    app: Option<String>,
    folder: TempDir,
    /// Number of the last written files.
    version: u64,
    /// Annotations that requests of this session have edited. They replace those of the file.
    edits: BTreeMap<&'static str, Edit>,
    /// Last file, and the last answers of the agents, as an operator would have them.
    observed: ObservedState,
    /// Resource with all annotations.
    cluster: CabloyCluster,
    file: AgentFile,
    notes: FileNotes,
    /// Hints about headers whose value has no source.
    missing_secrets: Vec<String>,
}

/// What the user learns about a valid file.
#[derive(Debug)]
struct FileNotes {
    /// Specification without the placeholders for fields that only a cluster needs.
    spec: serde_json::Value,
    /// Warnings, with their lines.
    warnings: Vec<String>,
    /// `None` if the file lacks fields that only a cluster needs.
    preview: Option<Preview>,
}

impl Session {
    /// Writes the files of the agents for the first time.
    ///
    /// # Errors
    /// Returns the reasons why the file is refused.
    pub fn start(
        path: &Path,
        text: &str,
        app: Option<String>,
        laptop: Laptop,
    ) -> Result<Self, Vec<String>> {
        let (cluster, notes) = read(path, text, app.as_deref())?;
        let mut session = Self {
            file: render(&cluster, &laptop, &ObservedState::default())?.0,
            observed: ObservedState::default(),
            laptop,
            path: path.to_owned(),
            notes,
            missing_secrets: Vec::new(),
            app,
            folder: tempfile::tempdir().map_err(|error| vec![error.to_string()])?,
            version: 0,
            edits: BTreeMap::new(),
            cluster: cluster.clone(),
        };
        session.write(cluster)?;
        Ok(session)
    }

    /// Applies a changed file. Returns what it changes.
    ///
    /// # Errors
    /// Returns the reasons why the file is refused. The agents keep the version before.
    pub fn apply(&mut self, text: &str) -> Result<Vec<String>, Vec<String>> {
        let (mut cluster, notes) = read(&self.path, text, self.app.as_deref())?;
        // The election and all records depend on these names, so running agents would refuse each further edit.
        if (cluster.name_any(), cluster.namespace())
            != (self.cluster.name_any(), self.cluster.namespace())
        {
            return Err(vec![
                "metadata: name and namespace cannot change while the command runs: end it, \
                 and start it again"
                    .to_owned(),
            ]);
        }
        for edit in self.edits.values() {
            edit.apply(&mut cluster);
        }
        self.write(cluster)?;
        let before = std::mem::replace(&mut self.notes, notes);
        Ok(differences(&before.spec, &self.notes.spec)
            .into_iter()
            .map(|difference| format!("{} {}", difference.path, difference.change))
            .collect())
    }

    /// Returns the request to run a schedule now, or to repeat the startup task of this name.
    pub fn run(&self, name: &str) -> UserRequest {
        let id = unused_id(self.cluster.annotations(), name, "dev", Timestamp::now());
        let name = name.to_owned();
        if self.file.startups.iter().any(|task| task.name == name) {
            UserRequest::Add(Request::Rerun(name, id))
        } else {
            UserRequest::Add(Request::Trigger(name, id))
        }
    }

    /// Carries out a request.
    ///
    /// # Errors
    /// The resource has no such schedule or startup task.
    pub fn request(&mut self, request: &UserRequest) -> Result<(), Failure> {
        let edit = user_request::edit(&self.cluster, request, Timestamp::now())?;
        let mut cluster = self.cluster.clone();
        edit.apply(&mut cluster);
        let written = self.write(cluster);
        written.map_err(|refusal| anyhow::anyhow!(refusal.join("; ")))?;
        self.edits.insert(edit.annotation, edit);
        Ok(())
    }

    /// Records which requests have ended. Returns a line for each that is abandoned now.
    pub fn update_requests(&mut self, agents: &BTreeMap<String, AgentStatus>) -> Vec<Line> {
        let leader = agents.values().find(|agent| leads(agent));
        self.observed.leader = leader.cloned().map(Arc::new);
        let answer = self.observed.leader.clone().map(PollResult::Answered);
        self.observed.reports = answer
            .map(|answer| (String::new(), answer))
            .into_iter()
            .collect();
        let before = RequestStatus::of(&self.file.operator_state.requests);
        let has_job_requests = self.file.queues.iter().flat_map(Queues::requests).count() > 0;
        if has_job_requests || before.iter().any(|known| known.state == RequestState::Open) {
            // The next poll tries again.
            _ = self.write(self.cluster.clone());
        }
        self.abandoned()
            .filter(|(status, _)| !before.contains(status))
            .map(|(_, line)| line)
            .collect()
    }

    fn abandoned(&self) -> impl Iterator<Item = (RequestStatus, Line)> {
        RequestStatus::of(&self.file.operator_state.requests)
            .into_iter()
            .filter_map(|status| {
                status
                    .hint()
                    .map(|hint| (status, Line::bad("request", hint)))
            })
    }

    /// Returns the folder of the agents' files.
    pub fn config_dir(&self) -> &Path {
        self.folder.path()
    }

    pub fn cluster(&self) -> &CabloyCluster {
        &self.cluster
    }

    pub fn file(&self) -> &AgentFile {
        &self.file
    }

    pub fn preview(&self) -> Option<&Preview> {
        self.notes.preview.as_ref()
    }

    /// Returns what the user should know about this file before the first run.
    pub fn hints(&self, signing_key_file: &anyhow::Result<PathBuf>) -> Vec<Line> {
        let mut hints: Vec<_> = self
            .notes
            .warnings
            .iter()
            .map(|warning| Line::bad("warning", warning))
            .collect();
        hints.extend(
            self.missing_secrets
                .iter()
                .map(|hint| Line::bad("warning", hint)),
        );
        hints.extend(self.abandoned().map(|(_, line)| line));
        if self.file.notifications.is_some() && self.laptop.notify_dir.is_none() {
            hints.push(Line::good(
                "notify",
                "no message is sent without --notify-dir",
            ));
        }
        if self.calls_beans() {
            hints.push(match signing_key_file {
                Ok(key) => Line::good(
                    "app",
                    format!(
                        "start it with CABLOY_SIGNING_KEY_FILE={}",
                        crate::terminal::quoted(&key.to_string_lossy())
                    ),
                ),
                Err(error) => Line::bad("app", format!("calls are not signed: {error:#}")),
            });
        }
        let doubled = self
            .cluster
            .spec
            .schedules
            .iter()
            .filter(|schedule| schedule.takes_over.is_some());
        let text = "takesOver has no effect here: the app runs its own schedule too";
        hints.extend(doubled.map(|schedule| Line::bad(&schedule.name, text)));
        hints
    }

    /// Returns whether a schedule or startup task calls a bean, which accepts only signed calls.
    fn calls_beans(&self) -> bool {
        self.file
            .schedules
            .iter()
            .map(|schedule| &schedule.target)
            .chain(self.file.startups.iter().map(|task| &task.target))
            .any(|target| matches!(target, Target::Bean(_)))
    }

    fn write(&mut self, cluster: CabloyCluster) -> Result<(), Vec<String>> {
        self.observed.at = Timestamp::now();
        let (mut file, roles) = render(&cluster, &self.laptop, &self.observed)?;
        let unwritten = |error| vec![format!("cannot write to a temporary folder: {error}")];
        let dir = self.laptop.secrets_dir.as_deref();
        self.missing_secrets =
            header_secrets::resolve(&mut file, dir, self.folder.path()).map_err(unwritten)?;
        if self.observed.agent_file.as_ref() == Some(&file) && cluster.spec == self.cluster.spec {
            self.cluster = cluster;
            return Ok(());
        }
        self.version += 1;
        let redis = &self.laptop.redis.clone().unwrap_or_default();
        agent_files::write(self.folder.path(), self.version, &file, &roles, redis)
            .map_err(unwritten)?;
        self.observed.agent_file = Some(file.clone());
        self.cluster = cluster;
        self.file = file;
        Ok(())
    }
}

/// Checks a file as a cluster would.
fn read(
    path: &Path,
    text: &str,
    app: Option<&str>,
) -> Result<(CabloyCluster, FileNotes), Vec<String>> {
    let manifest = Manifest::find(path, text, app).map_err(|error| vec![error.to_string()])?;
    let mut cluster = manifest.laptop_cluster()?;
    let namespace = &mut cluster.metadata.namespace;
    namespace.get_or_insert_with(|| NAMESPACE.to_owned());
    let planned =
        validated(&cluster, Timestamp::now()).map_err(|errors| manifest.mistakes(&errors))?;
    let preview = Preview::new(&planned).map_err(|error| manifest.mistakes(&[error]))?;
    let mut spec = serde_json::json!(cluster.spec);
    for (field, _) in manifest.placeholders() {
        spec[field].take();
    }
    let notes = FileNotes {
        spec,
        warnings: planned
            .warnings
            .iter()
            .map(|warning| manifest.with_location(warning))
            .collect(),
        preview: manifest.cluster().is_ok().then_some(preview),
    };
    Ok((cluster, notes))
}

/// Returns the agents' file, and the names of the roles. Invalid annotations have no effect, as in a cluster.
fn render(
    cluster: &CabloyCluster,
    laptop: &Laptop,
    observed: &ObservedState,
) -> Result<(AgentFile, Vec<String>), Vec<String>> {
    let validated = validated(cluster, Timestamp::now())
        .map_err(|errors| errors.iter().map(ToString::to_string).collect::<Vec<_>>())?;
    let mut file = agent_files::agent_file(&validated, laptop);
    if !laptop.runs_commands
        && let Some(name) = CommandsFile::new(&file.schedules, &file.startups)
            .commands
            .keys()
            .next()
    {
        return Err(vec![format!(
            "{name} is a command, and would run on this computer: add --commands to allow that"
        )]);
    }
    settle_requests(
        &mut file,
        &validated.requests,
        &validated.identity,
        observed,
    );
    let roles = validated.roles.into_iter().map(|role| role.name);
    Ok((file, roles.collect()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::dev::agent_files::REVISION;

    const SHOP: &str = include_str!("../../../tests/shop.yaml");

    fn session() -> Session {
        let laptop = Laptop {
            secrets_dir: None,
            notify_dir: None,
            host: None,
            port: None,
            redis: None,
            runs_commands: false,
            started: "now".into(),
        };
        Session::start(Path::new("shop.yaml"), SHOP, None, laptop).unwrap()
    }

    #[test]
    fn agents_accept_the_files() {
        let session = session();
        let (loaded, _) = cabloy_agent::config::files::load(session.config_dir()).unwrap();
        assert_eq!(*loaded.file, *session.file());
        assert_eq!(loaded.roles["redlock"], ["127.0.0.1:6379/0"]);
    }

    #[test]
    fn an_invalid_edit_leaves_the_files_as_they_are() {
        let mut session = session();
        let refusal = session
            .apply(&SHOP.replace("every: 2s", "cron: 0 3 * *"))
            .unwrap_err();
        let expected =
            "shop.yaml:13: schedules[restock].cron: must be a cron expression of 5 or 6 fields";
        assert!(refusal[0].starts_with(expected), "{refusal:?}");
        assert_eq!(session.file().schedules[0].every_ms, Some(2_000));
        let changes = session
            .apply(&SHOP.replace("every: 2s", "every: 5s"))
            .unwrap();
        assert_eq!(changes, ["schedules.restock.every 2s -> 5s"]);
        let (loaded, _) = cabloy_agent::config::files::load(session.config_dir()).unwrap();
        assert_eq!(loaded.file.schedules[0].every_ms, Some(5_000));
    }

    #[test]
    fn the_preview_follows_an_edit_of_a_role() {
        let sample = include_str!("../../../../examples/try/shop.yaml");
        let mut session = session();
        session.apply(sample).unwrap();
        let before = session.preview().unwrap().clone();
        let text = before.text();
        let words: Vec<_> = text.split_whitespace().collect();
        for row in [
            "ConfigMap shop-redis-default redis:6379/0",
            "ConfigMap shop-redis-queue redis-queue:6379/0",
            "Deployment shop-web gets the container cabloy-agent",
        ] {
            assert!(words.join(" ").contains(row), "{text}");
        }

        session
            .apply(&sample.replace("host: redis-queue", "host: jobs"))
            .unwrap();
        let expected = "would write ConfigMap shop-redis-queue: jobs:6379/0";
        let changes = session.preview().unwrap().changes_since(&before);
        assert_eq!(changes, [Line::good("operator", expected)]);
    }

    #[test]
    fn a_file_without_a_redis_server_has_no_preview() {
        let mut session = session();
        let text = "{apiVersion: cabloy.io/v1alpha1, kind: CabloyCluster, metadata: {name: shop}, \
                    spec: {app: {framework: generic, port: 7002}}}";
        session.apply(text).unwrap();
        assert!(session.preview().is_none());
    }

    #[test]
    fn an_edit_that_adds_the_fields_of_a_cluster_shows_them_and_their_config_maps() {
        let mut session = session();
        let for_laptop = SHOP
            .replace("  workloads: [{name: shop-web}]\n", "")
            .replace("  redis: {host: redis}\n", "");
        session.apply(&for_laptop).unwrap();
        let lines = super::super::apply_edit(&mut session, "shop.yaml", &Ok(SHOP.to_owned()));
        let texts: Vec<_> = lines.iter().map(|line| &line.text).collect();
        assert_eq!(
            texts,
            [
                "changed: redis.host unset -> redis; workloads.shop-web new",
                "would write ConfigMap shop-redis-default: redis:6379/0",
                "would write ConfigMap shop-redis-redlock: redis:6379/0",
            ]
        );
    }

    #[test]
    fn an_edit_of_name_or_namespace_is_refused() {
        let mut session = session();
        for metadata in ["  name: mall", "  name: shop\n  namespace: prod"] {
            let edited = SHOP.replace("metadata:\n  name: shop", &format!("metadata:\n{metadata}"));
            let refusal = session.apply(&edited).unwrap_err();
            assert!(refusal[0].contains("start it again"), "{refusal:?}");
            assert_eq!(session.file().cluster, "dev/shop");
        }
    }

    #[test]
    fn a_startup_task_runs_again_after_the_same_edits_as_in_a_cluster() {
        let revision = |target: &str| {
            let mut session = session();
            let edited = SHOP.replace("{http: {path: /migrate}}", target);
            session.apply(&edited).unwrap();
            session.file().revisions[REVISION].startups["migrate"].clone()
        };
        let first = revision("{http: {path: /a}}");
        assert_ne!(revision("{http: {path: /b}}"), first);
        assert_eq!(revision("{http: {path: /a}}\n      timeout: 1m"), first);

        let named = revision("{http: {path: /a}}\n      revision: v1");
        assert_eq!(revision("{http: {path: /b}}\n      revision: v1"), named);
        assert_ne!(revision("{http: {path: /a}}\n      revision: v2"), named);
    }

    #[test]
    fn requests_survive_an_edit_of_the_file() {
        let mut session = session();
        for name in ["restock", "migrate"] {
            let request = session.run(name);
            session.request(&request).unwrap();
        }
        session
            .apply(&SHOP.replace("every: 2s", "every: 5s"))
            .unwrap();
        assert_eq!(session.file().schedules[0].triggers.len(), 1);
        let revision = &session.file().revisions[REVISION].startups["migrate"];
        assert!(revision.starts_with("now."), "{revision}");
        assert!(revision.contains("~dev."), "{revision}");
        let refusal = session
            .request(&session.run("sell"))
            .unwrap_err()
            .to_string();
        assert!(refusal.contains("restock"), "{refusal}");
    }
}
