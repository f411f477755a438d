//! Keeps the common part of a schedule's jobs in little memory.
//!
//! The leader holds a template for each schedule of each tenant. Those of one schedule differ only in the name of the
//! tenant, so they share their texts with a placeholder for it.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::version::BullMqVersion;

/// Stands for the tenant in shared texts.
const PLACEHOLDER: &str = "\0";

/// Texts of all templates that exist.
static SHARED: Mutex<BTreeSet<Arc<Texts>>> = Mutex::new(BTreeSet::new());

/// Common part of a schedule's jobs. It is enough to create the job of a manual run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub struct JobTemplate {
    /// Prefix of the job IDs. The tick follows it.
    pub id_prefix: Box<str>,
    /// What the placeholder stands for. Empty if the texts are unchanged.
    tenant: Box<str>,
    texts: Arc<Texts>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Texts {
    name: Box<str>,
    data: Box<str>,
    /// A map would take ten times the memory.
    options: Box<str>,
}

/// Template as the leader saves it in Redis.
#[derive(Serialize, Deserialize)]
struct Stored {
    #[serde(rename = "ids")]
    id_prefix: String,
    name: String,
    data: String,
    options: Map<String, Value>,
}

impl JobTemplate {
    /// Creates a template. `name` is the name of the jobs, which begins with their tenant and a dot.
    #[must_use]
    pub fn new(id_prefix: &str, name: &str, data: &str, options: Map<String, Value>) -> Self {
        let options = Value::Object(options).to_string();
        let texts = [name, data, &options];
        // Any part of the texts comes back unchanged, so a tenant with a dot only shares less.
        let tenant = match name.split_once('.') {
            Some((tenant, _)) if !texts.iter().any(|text| text.contains(PLACEHOLDER)) => tenant,
            _ => "",
        };
        let [name, data, options] = texts.map(|text| match tenant {
            "" => text.into(),
            tenant => text.replace(tenant, PLACEHOLDER).as_str().into(),
        });
        Self {
            id_prefix: id_prefix.into(),
            tenant: tenant.into(),
            texts: share(Texts {
                name,
                data,
                options,
            }),
        }
    }

    /// Returns the name of the jobs.
    #[must_use]
    pub fn name(&self) -> String {
        self.with_tenant(&self.texts.name)
    }

    /// Returns the data for the app, exactly as the job contains it.
    #[must_use]
    pub fn data(&self) -> String {
        self.with_tenant(&self.texts.data)
    }

    /// Returns the options that all jobs of the schedule share.
    pub(crate) fn options(&self) -> Map<String, Value> {
        serde_json::from_str(&self.with_tenant(&self.texts.options)).unwrap_or_default()
    }

    /// Returns the time from each tick to its job, in milliseconds. With `immediately`, `BullMQ` 2 shifts a timetable
    /// to the moment at which it was added.
    pub(crate) fn offset(&self, version: BullMqVersion) -> i64 {
        // Each poll asks for each tenant and schedule, and few have an offset.
        if version != BullMqVersion::V2
            || !self.with_tenant(&self.texts.options).contains("\"offset\"")
        {
            return 0;
        }
        let options = self.options();
        options
            .get("repeat")
            .and_then(|repeat| repeat.get("offset"))
            .and_then(Value::as_i64)
            .unwrap_or_default()
    }

    /// Returns the size of its texts, as if no other template shared them.
    pub(crate) fn text_bytes(&self) -> usize {
        let Texts {
            name,
            data,
            options,
        } = &*self.texts;
        self.id_prefix.len() + name.len() + data.len() + options.len()
    }

    fn with_tenant(&self, text: &str) -> String {
        match &*self.tenant {
            "" => text.to_owned(),
            tenant => text.replace(PLACEHOLDER, tenant),
        }
    }
}

fn share(texts: Texts) -> Arc<Texts> {
    let mut shared = SHARED.lock();
    if let Some(known) = shared.get(&texts) {
        return Arc::clone(known);
    }
    let texts = Arc::new(texts);
    shared.insert(Arc::clone(&texts));
    texts
}

impl Drop for JobTemplate {
    fn drop(&mut self) {
        let mut shared = SHARED.lock();
        // The set has the only other reference.
        if Arc::strong_count(&self.texts) == 2 {
            shared.remove(&self.texts);
        }
    }
}

impl From<Stored> for JobTemplate {
    fn from(stored: Stored) -> Self {
        Self::new(
            &stored.id_prefix,
            &stored.name,
            &stored.data,
            stored.options,
        )
    }
}

impl From<JobTemplate> for Stored {
    fn from(template: JobTemplate) -> Self {
        Self {
            id_prefix: template.id_prefix.to_string(),
            name: template.name(),
            data: template.data(),
            options: template.options(),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    /// Returns a template as releases have saved it.
    fn stored(tenant: &str, data: &str) -> Value {
        let name = format!("{tenant}.shop.schedule.bill");
        json!({
            "ids": format!("repeat:{name}:"),
            "name": name,
            "data": format!(r#"{{"instanceName":"{tenant}","more":"{data}"}}"#),
            "options": {"repeatJobKey": name, "repeat": {"every": 1000}},
        })
    }

    #[test]
    fn tenants_share_the_texts_of_a_schedule_until_the_last_one_is_gone() {
        let [north, south] = ["north", "south"]
            .map(|tenant| serde_json::from_value::<JobTemplate>(stored(tenant, "shared")).unwrap());
        assert!(Arc::ptr_eq(&north.texts, &south.texts));
        let texts = Arc::downgrade(&north.texts);
        drop(north);
        assert!(SHARED.lock().contains(&south.texts));
        drop(south);
        assert!(texts.upgrade().is_none());
    }

    proptest! {
        #[test]
        fn a_template_is_saved_as_it_was_read(tenant in "[ae1.\"\0ü]{0,3}", data in "[ae1\0]{0,6}") {
            let stored = stored(&tenant, &data);
            let template: JobTemplate = serde_json::from_value(stored.clone()).unwrap();
            prop_assert_eq!(json!(template), stored);
        }
    }
}
