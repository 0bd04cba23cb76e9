// The dashboard: shows the picture that the server streams in parts, with problems first.

import { command, element, prose, time } from "./elements.js";
import { follow } from "./follow.js";
import { renew } from "./renew.js";
import { Ring, eventItem, finding } from "./ring.js";

const MAX_OPEN = 3; // At most this many rings are opened automatically.
const byId = (id) => document.getElementById(id);
const counted = (count, thing) => `${count.toLocaleString()} ${thing}${count === 1 ? "" : "s"}`;
const rings = new Map();
const parts = new Map();
let lostAt = 0; // When the server stopped responding, in seconds since the epoch.

// The pods in no ring are listed like a ring, but count as one only if they need attention.
const healthyOutside = () => Number(rings.has("outside") && rings.get("outside").worst !== "error");

function show(changes) {
  for (const [name, part] of Object.entries(changes)) parts.set(name, part);
  const known = new Set(parts.get("overview").rings);
  for (const [name, ring] of rings) {
    if (known.has(name)) continue;
    ring.root.remove();
    rings.delete(name);
    parts.delete(name);
  }
  for (const name of known) {
    if (!rings.has(name)) rings.set(name, new Ring());
    if (changes[name]) rings.get(name).show(changes[name]);
  }
  arrange();
  showOverview(parts.get("overview"));
}

// Sorts the rings into their sections. The ring that has the focus does not move.
function arrange() {
  const text = byId("filter").value.trim();
  const places = { troubled: [], healthy: [], empty: [] };
  for (const name of parts.get("overview").rings) {
    const ring = rings.get(name);
    ring.root.hidden = !ring.matches(text);
    const busy = ring.root.contains(document.activeElement) && ring.root.parentElement;
    places[busy ? busy.id : { error: "troubled", empty: "empty" }[ring.worst] ?? "healthy"].push(ring);
  }
  places.healthy.sort((a, b) => (b.worst === "note") - (a.worst === "note"));
  byId("unmatched").hidden = !rings.size || [...rings.values()].some((ring) => !ring.root.hidden);
  const limit = places.troubled.length > MAX_OPEN ? 1 : MAX_OPEN; // The other rings then stay in view.
  let open = 0;
  for (const [id, section] of Object.entries(places)) {
    section.forEach((ring, index) => {
      if (byId(id).children[index] !== ring.root) byId(id).insertBefore(ring.root, byId(id).children[index] ?? null);
      if (!ring.touched && !ring.root.contains(document.activeElement)) {
        ring.root.open = open < limit && (ring.worst === "error" || (rings.size <= MAX_OPEN && ring.worst !== "empty"));
      }
      open += ring.root.open;
    });
  }
  byId("rest").hidden = !places.troubled.length || !places.healthy.length;
  renew(byId("rest"), `${counted(places.healthy.length - healthyOutside(), "healthy ring")}`);
  byId("unused").hidden = !places.empty.length;
  renew(byId("unused"), `${counted(places.empty.length, "ring")} without pods`);
}

function showOverview({ cluster, namespace, program, connection, pods, ready, findings, unchecked, notServing, actions }) {
  const troubled = [...rings.values()].filter((ring) => ring.worst === "error").length;
  const empty = [...rings.values()].filter((ring) => ring.worst === "empty").length;
  const inUse = rings.size - empty - healthyOutside();
  const where = namespace ? `namespace ${namespace}` : "any namespace";
  const errors = findings.filter(({ severity }) => severity === "error").length;
  const isWrong = troubled || errors || notServing;
  const problem = notServing
    ? `${counted(notServing, "workload")} without a Ready pod`
    : !troubled && errors && `${counted(errors, "error")} in ${where}`;
  const limit = !isWrong && inUse && unchecked.length ? ", as far as could be checked" : "";
  renew(byId("headline"), problem || headline(inUse, empty, troubled, where) + limit);
  byId("headline").className = isWrong ? "error" : inUse ? "ok" : "";
  showWorkloads();
  renew(byId("counts"), pods ? `${counted(pods, "pod")}, ${ready === pods ? "all" : ready.toLocaleString()} ready` : "");
  document.body.classList.toggle("everywhere", !namespace);
  renew(byId("place"), `${namespace ? where : "all namespaces"} of ${cluster}`);
  document.title = `${troubled ? `(${troubled}) ` : ""}Rings of ${namespace || "all namespaces"}`;
  renew(byId("installation"), ...findings.map((item) => finding({ ...item, code: item.meaning })));
  const none = actions ? "Nothing in the last hour." : "Not shown, because you may not list Events.";
  renew(byId("actions"), ...(actions?.length ? actions.map(eventItem) : [element("li", "quiet", none)]));
  byId("filter").hidden = rings.size <= MAX_OPEN;
  byId("none").hidden = rings.size > 0;
  if (!rings.size) renew(byId("none"), ...firstSteps(namespace, program, connection));
  renew(byId("unchecked"), ...unchecked.map((text) => element("p", "", text[0].toUpperCase() + text.slice(1))));
  showOutage();
}

// Shows the workloads that match the filter, those with a problem first.
function showWorkloads() {
  const [heading, ...rows] = parts.get("overview").workloads;
  const text = byId("filter").value.trim();
  const isWrong = (cells) => cells.some(([, wrong]) => wrong);
  const shown = rows.filter((cells) => cells.some(([cell]) => cell.includes(text))).sort((a, b) => isWrong(b) - isWrong(a));
  const row = (name, cells) => element("tr", "", ...cells.map(([cell, wrong]) => element(name, wrong ? "wrong" : "", cell)));
  byId("workloads").hidden = !shown.length;
  if (!shown.length) return;
  const body = element("tbody", "", ...shown.map((cells) => row("td", cells)));
  renew(byId("workloads"), element("table", "", element("thead", "", row("th", heading)), body));
}

// Rings without pods are neither healthy nor broken, so `inUse` does not count them.
function headline(inUse, empty, troubled, where) {
  if (!inUse) return empty ? `No ring has pods in ${where}` : `No ring yet in ${where}`;
  const suffix = empty ? " with pods" : "";
  if (inUse === 1) return `The ring${suffix} ${troubled ? "needs attention" : "is healthy"}`;
  if (!troubled) return `${inUse === 2 ? "Both" : `All ${inUse.toLocaleString()}`} rings${suffix} are healthy`;
  return `${troubled} of ${counted(inUse, "ring")}${suffix} ${troubled === 1 ? "needs" : "need"} attention`;
}

// Explains how to create the first ring.
function firstSteps(namespace, program, connection) {
  const name = namespace || "shop";
  const yaml = "habitat.sh/service: redis\nhabitat.sh/license: accept-no-persist";
  const steps = [
    element("li", "", "Enable injection for a namespace:", command(`kubectl label namespace ${name} habitat.sh/injection=enabled${connection}`)),
    element("li", "", "Add annotations to the pod template of a Deployment whose image contains Habitat. They name the package, and accept Chef's license:", element("pre", "", yaml)),
    element("li", "", "Apply it. Its ring appears here as soon as there is a pod."),
  ];
  const other = namespace ? [element("p", "quiet", "Rings may be in other namespaces:"), command(`${program} dashboard -A${connection}`)] : [];
  return [element("ol", "steps", ...steps), ...other];
}

// Says since when the picture is out of date.
function showOutage() {
  const outage = parts.get("overview")?.outage;
  const program = parts.get("overview")?.program ?? "habitat-webhook";
  const message = lostAt
    ? `\`${program} dashboard\` has not responded since ${time(lostAt)}. Check that it is still running. This page reconnects automatically.`
    : outage && `The API server has not responded since ${time(outage.since)}: ${outage.text}. This is the last known state. The dashboard keeps retrying.`;
  byId("outage").hidden = !message;
  document.body.classList.toggle("stale", Boolean(message));
  renew(byId("outage"), ...prose(message || ""));
}

document.addEventListener("focusout", () => setTimeout(() => parts.size && arrange()));
byId("filter").addEventListener("input", () => (arrange(), showWorkloads()));
follow(
  "/rings",
  (changes) => {
    lostAt = 0;
    show(changes);
  },
  () => {
    lostAt ||= Date.now() / 1000;
    showOutage();
  },
);
