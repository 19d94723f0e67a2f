/* The list of groups of every kind, and the page of one. */
import { change, gone, keyOf } from "./api.js";
import { address, brokerLink, button, confirmDelete, duration, fill, groupLink, h, note, number, partitionLink,
  section, stateBadge, tiles } from "./dom.js";
import { addUnchosen, getGroups, GROUPS_MISSING, LAG_COLUMN, LAG_TIME_COLUMN, lagSeconds, NO_COMMIT, ROW_LAG_COLUMN, showLag }
  from "./lag.js";
import { getQueues, groupTotals, sharePartitions } from "./queues.js";
import { resetOffsets } from "./reset.js";
import { table } from "./table.js";

const TRUNCATED = "A broker coordinates more groups than are listed here. Its own console shows them all.";

export function groups() {
  const list = table({ label: "Groups", empty: "", sort: ~5, columns: [
    { title: "Group", value: (g) => g.id, show: (g) => groupLink(g.id) },
    { title: "State", value: (g) => g.state, show: stateBadge },
    { title: "Kind", value: (g) => g.kind },
    { title: "Topics", value: (g) => [...new Set(g.offsets.map((one) => one.topic))].join(", ") },
    LAG_COLUMN, LAG_TIME_COLUMN] });
  const omitted = note("");
  return {
    title: "Groups", elements: [h("h1", {}, "Groups"), omitted, list.element],
    async refresh() {
      const all = await getGroups();
      list.update(all, all.missing ? "" : "No groups.");
      fill(omitted, all.missing ? GROUPS_MISSING : all.truncated && TRUNCATED);
      return all.pending;
    },
  };
}

export function group([id], cluster) {
  let current = null;
  const facts = h("div.tiles");
  const members = table({ label: "Members", empty: "No members.", columns: [
    { title: "Member", value: (m) => m.memberId },
    { title: "Client", value: (m) => m.clientId },
    { title: "Host", value: (m) => m.clientHost },
    { title: "Assignment",
      value: (m) => m.assigned.map(([topic, ids]) => `${topic}: ${ids.join(", ")}`).join("; ") }] });
  const offsets = table({ label: "Offsets", empty: "No committed offsets.", sort: ~3, columns: [
    { title: "Partition", value: keyOf, show: (o) => partitionLink(o.topic, o.id) },
    { title: "Committed", numeric: true, value: (o) => o.committed, show: (o) => o.committed === undefined ? NO_COMMIT : null },
    { title: "End offset", numeric: true, value: (o) => o.end },
    ROW_LAG_COLUMN] });
  const shares = sharePartitions();
  const sections = { offsets: section("Offsets", offsets.element), shares: section("Partitions", shares.element) };
  sections.shares.hidden = true;
  const remove = () => confirmDelete({
    kind: "group", name: id, cluster, consequence: "Its committed offsets will be lost.",
    async remove() {
      await change("DeleteGroups", { groupsNames: [id] }, current.coordinator);
      location.hash = address("groups");
    } });
  const actions = h("span.actions", { hidden: true },
    cluster.changes && [button("Reset offsets", () => resetOffsets(current)), button("Delete group", remove)]);
  return {
    title: id,
    elements: [h("header", {}, h("h1", {}, id), actions), facts, sections.offsets, sections.shares,
      section("Members", members.element)],
    async refresh(now) {
      const all = await getGroups((one) => one.id === id);
      actions.hidden = all.length === 0;
      if (all.length === 0) {
        throw gone(all.missing ? GROUPS_MISSING : all.truncated ? TRUNCATED : "This group does not exist, or you may not describe it.");
      }
      [current] = all;
      const isQueue = current.kind === "share";
      const queues = isQueue ? await getQueues(now) : [];
      if (!isQueue) {
        await addUnchosen(current);
      }
      fill(facts, tiles([["Kind", current.kind], ["State", stateBadge(current)], ["Members", number(current.members?.length)],
        ["Lag", showLag(current)],
        isQueue ? ["Oldest waiting", duration(groupTotals(current, queues).oldestSeconds)] : ["Lag in time", duration(lagSeconds(current))],
        ["Coordinator", brokerLink(current.coordinator)]]));
      members.update(current.members ?? [], current.members ? "No members." : `Unknown: ${current.whyNoMembers ?? "the group is gone"}`);
      sections.offsets.hidden = isQueue;
      sections.shares.hidden = !isQueue;
      offsets.update(isQueue ? [] : current.offsets);
      shares.update(isQueue ? current.offsets : [], queues.filter((q) => q.groupId === id));
      return all.pending;
    },
  };
}
