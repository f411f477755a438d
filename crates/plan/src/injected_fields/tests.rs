//! Removal of the injected fields if no boot `ConfigMap` lists them, or somebody has edited them.

use cabloy_model::{names::BOOT_FILE, object_names::FIELD_MANAGER};

use super::*;

fn manifest() -> Value {
    let app = json!({ "name": "app", "env": [{ "name": "FLAGS", "value": "--require /etc/cabloy/boot/own.cjs" }] });
    json!({
        "metadata": { "labels": { "app": "web" } },
        "spec": { "containers": [app], "volumes": [{ "name": "uploads" }] },
    })
}

fn pause() -> Value {
    json!({ "preStop": { "sleep": { "seconds": 5 } } })
}

fn fields() -> InjectedFields {
    let env = json!([
        { "name": "CABLOY_BOOT_DIR", "value": BOOT_DIR },
        { "name": "NODE_OPTIONS", "value": "--require /etc/cabloy/boot/preload.cjs" },
    ]);
    let app = json!({ "name": "app", "env": env, "volumeMounts": [{ "name": BOOT_VOLUME }], "lifecycle": pause() });
    InjectedFields(json!({
        "metadata": { "labels": { CLUSTER_LABEL: "shop" }, "annotations": { BOOT_CONFIG_MAP: "shop-boot-1a" } },
        "spec": {
            "initContainers": [{ "name": AGENT_CONTAINER }],
            "containers": [app],
            "volumes": [
                { "name": CONFIG_VOLUME, "projected": { "sources": [{ "configMap": {} }] } },
                { "name": BOOT_VOLUME }, { "name": "cabloy-app-config-0" }, { "name": "cabloy-header-secret-0" },
            ],
        },
    }))
}

fn injected() -> Value {
    let mut template = manifest();
    fields().add_to(&mut template);
    template
}

/// Returns the template without the fields that are found in it. `manager` owns the hook of the app.
fn cleaned(template: &Value, manager: &str, boot: Option<&ConfigMap>) -> Value {
    let containers = json!({ r#"k:{"name":"app"}"#: { "f:lifecycle": { "f:preStop": {} } } });
    let owned = json!({ "f:spec": { "f:template": { "f:spec": { "f:containers": containers } } } });
    let mut live = LiveWorkload(json!({
        "metadata": { "managedFields": [{ "manager": manager, "fieldsV1": owned }] },
        "spec": { "template": template },
    }));
    InjectedFields::of(&live, boot)
        .unwrap()
        .remove_from(&mut live.0);
    live.0["spec"]["template"].take()
}

fn with_hook(mut template: Value, lifecycle: &Value) -> Value {
    template["spec"]["containers"][0]["lifecycle"] = lifecycle.clone();
    template
}

#[test]
fn without_their_record_the_fields_are_found_by_their_names() {
    assert_eq!(cleaned(&injected(), FIELD_MANAGER, None), manifest());
}

#[test]
fn without_a_record_a_hook_stays_unless_it_is_a_pause_that_the_operator_owns() {
    let command = json!({ "preStop": { "exec": { "command": ["true"] } } });
    for (manager, hook) in [("helm", pause()), (FIELD_MANAGER, command)] {
        let template = with_hook(injected(), &hook);
        assert_eq!(
            cleaned(&template, manager, None),
            with_hook(manifest(), &hook)
        );
    }
}

#[test]
fn in_the_first_format_an_annotation_shows_that_the_pause_is_injected() {
    let mut template = injected();
    template["metadata"]["annotations"]["cabloy.io/pause"] = json!("5");
    assert_eq!(cleaned(&template, "helm", None), manifest());

    for (file, is_former) in [
        (json!({ "generation": "v4" }), true),
        (json!({ "framework": "vona" }), false),
    ] {
        let boot = ConfigMap {
            data: Some([(BOOT_FILE.to_owned(), file.to_string())].into()),
            ..ConfigMap::default()
        };
        let left = cleaned(&template, "helm", Some(&boot));
        assert_eq!(left == manifest(), is_former, "{left}");
    }
}

#[test]
fn the_volume_with_which_the_first_format_hid_the_token_is_removed_too() {
    let mut template = injected();
    let volumes = template["spec"]["volumes"].as_array_mut().unwrap();
    volumes.push(json!({ "name": "cabloy-no-token" }));
    assert_eq!(
        cleaned(&template, "helm", None),
        with_hook(manifest(), &pause())
    );
}

#[test]
fn an_edited_volume_stays_but_a_default_of_the_api_server_is_no_edit() {
    for (projected, stays) in [
        (
            json!({ "sources": [{ "configMap": {} }], "defaultMode": 420 }),
            false,
        ),
        (
            json!({ "sources": [{ "configMap": {} }, { "secret": {} }] }),
            true,
        ),
        (json!({ "sources": [{ "secret": {} }] }), true),
    ] {
        let mut workload = json!({ "spec": { "template": injected() } });
        workload["spec"]["template"]["spec"]["volumes"][1]["projected"] = projected.clone();
        fields().remove_from(&mut workload);
        let volumes = items(&workload["spec"]["template"]["spec"], "volumes");
        assert_eq!(volumes.len(), 1 + usize::from(stays), "{projected}");
    }
}

#[test]
fn a_workload_without_a_template_or_its_parts_stays_as_it_is() {
    for before in [json!({ "spec": {} }), json!({ "spec": { "template": {} } })] {
        let mut workload = before.clone();
        fields().remove_from(&mut workload);
        assert_eq!(workload, before);
    }
}

#[test]
fn a_label_of_the_manifest_is_a_conflict_only_with_another_value() {
    for (cluster, conflicts) in [("shop", &[][..]), ("other", &["labels[cabloy.io/cluster]"])] {
        let mut template = manifest();
        template["metadata"]["labels"][CLUSTER_LABEL] = json!(cluster);
        assert_eq!(fields().conflicts(&template), conflicts);
    }
}
