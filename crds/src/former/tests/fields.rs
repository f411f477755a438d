//! Former names and defaults in resources and files.

use super::*;

fn upgraded(mut file: Value) -> Value {
    upgrade_file(&mut file).unwrap();
    file
}

#[test]
fn a_boot_file_of_format_1_gets_the_present_names() {
    assert_eq!(
        upgraded(json!({"app": "shop", "generation": "v4", "mergesConfig": true})),
        json!({"app": "shop", "framework": "cabloy4", "configMerge": true})
    );
}

#[test]
fn an_agent_file_of_format_1_keeps_the_behaviour_of_its_calls() {
    assert_eq!(
        upgraded(json!({"app": {"generation": "vona"}}))["app"],
        json!({"framework": "vona", "maxConcurrentCalls": 10_000, "conflictMeansRunning": true})
    );
}

#[test]
fn a_schedule_can_be_written_with_its_former_names_and_values() {
    let present = json!({"onTimeout": "Fail", "target": {"bean": {"tenants": "All"}}});
    assert_eq!(
        schedule_json(&present),
        json!({"onUnknown": "Skip", "target": {"bean": {"instances": "All"}}})
    );
}

#[test]
fn the_former_text_of_a_task_without_renamed_fields_is_the_present_one() {
    let task = json!({"target": {"http": {"body": {"idempotent": true, "run": "OncePerPod"}}}});
    assert_eq!(task_text(&task).unwrap(), task.to_string());
}

#[test]
fn native_schedules_off_means_ignore() {
    let more = json!({"nativeSchedules": "Off"});
    let spec = spec(&json!({"framework": "vona"}), &more).unwrap();
    assert_eq!(json!(spec.native_schedules), "Ignore");
    assert_eq!(
        spec.former.hints,
        ["nativeSchedules: write Ignore instead of Off"]
    );
}

#[test]
fn the_version_of_the_agent_is_accepted_with_a_hint() {
    let more = json!({"agent": {"version": "0.1.0"}});
    let former = spec(&json!({"framework": "vona"}), &more).unwrap().former;
    assert!(former.hints[0].starts_with("agent.version has no effect"));
}

#[test]
fn format_1_ignores_the_port_of_the_agent_in_an_app_without_agents() {
    for (enabled, port, expected) in [
        (false, 7070, None),
        (false, 8080, Some(8080)),
        (true, 7070, Some(7070)),
    ] {
        let app = json!({"generation": "v4", "port": port});
        let spec = spec(&app, &json!({"agent": {"enabled": enabled}})).unwrap();
        assert_eq!(spec.app.port, expected);
    }
}

#[test]
fn only_format_1_leaves_role_auth_alone_and_allows_similar_names_of_roles() {
    for (field, is_former) in [("generation", true), ("framework", false)] {
        let former = spec(&json!({field: "vona"}), &json!({})).unwrap().former;
        assert!(former.implies_role("cache"));
        assert_eq!(former.implies_role("auth"), !is_former);
        assert_eq!(former.allows_similar_roles(), is_former);
    }
}

#[test]
fn the_schema_marks_a_former_field_as_deprecated() {
    let crd = crate::resource::crd();
    let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    let app = &schema["properties"]["spec"]["properties"]["app"]["properties"];
    let description = |field: &str| app[field]["description"].as_str().unwrap();
    assert!(Former::is_deprecated(description("generation")));
    assert!(!Former::is_deprecated(description("framework")));
}
