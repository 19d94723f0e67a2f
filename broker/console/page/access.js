/* ACLs and SCRAM users. */
import { attempt, kafka } from "./api.js";
import { badge, h, section } from "./dom.js";
import { table } from "./table.js";

const ANY = 1;
const PREFIXED = 4;
const ALLOW = 3;
const RESOURCES = [, , "topic", "group", "cluster", "transactional id", "delegation token", "user"];
const OPERATIONS = [, , "all", "read", "write", "create", "delete", "alter", "describe", "cluster action",
  "describe configs", "alter configs", "idempotent write", "create tokens", "describe tokens"];
const MECHANISMS = [, "SCRAM-SHA-256", "SCRAM-SHA-512"];

export function access() {
  const acls = table({ label: "ACLs", empty: "", columns: [
    { title: "Principal", value: (a) => a.principal },
    { title: "Permission", value: (a) => a.permissionType === ALLOW ? "allow" : "deny",
      show: (a) => a.permissionType === ALLOW ? badge("good", "allow") : badge("bad", "deny") },
    { title: "Operation", value: (a) => OPERATIONS[a.operation] ?? String(a.operation) },
    { title: "Resource", value: (a) => `${RESOURCES[a.resourceType] ?? a.resourceType} ${a.resourceName}` },
    { title: "Match", value: (a) => a.patternType === PREFIXED ? "prefix" : "literal" },
    { title: "Host", value: (a) => a.host }] });
  const users = table({ label: "Users", empty: "", columns: [
    { title: "User", value: (u) => u.user },
    { title: "Mechanisms", value: (u) => u.credentialInfos.map((c) => MECHANISMS[c.mechanism]).join(", ") }] });
  return {
    title: "Access",
    elements: [h("h1", {}, "Access"), section("ACLs", acls.element), section("SCRAM users", users.element)],
    async refresh() {
      const [rules, scram] = await Promise.all([
        attempt(kafka("DescribeAcls", { resourceTypeFilter: ANY, resourceNameFilter: null, patternTypeFilter: ANY,
          principalFilter: null, hostFilter: null, operation: ANY, permissionType: ANY })),
        attempt(kafka("DescribeUserScramCredentials", { users: null }))]);
      acls.update((rules.value?.resources ?? []).flatMap(({ acls: some, ...resource }) =>
        some.map((acl) => ({ ...resource, ...acl }))), rules.error?.message ?? "No ACLs.");
      users.update(scram.value?.results ?? [], scram.error?.message ?? "No SCRAM users.");
    },
  };
}
