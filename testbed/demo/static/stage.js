// Shows one ring with its pods and binds, the client's counters, and details below them.

import { command, element, prose } from "/static/elements.js";
import { renew } from "/static/renew.js";
import { drawFlows } from "./flows.js";

const HISTORY_SECONDS = 60;
const SCENE_RING = "habitat-demo/demo";
const LEADER_GROUP = "db.default";
const PHASES = { starting: "Starting", ready: "Ready", unready: "Not Ready", crashing: "Crashing", restarting: "Restarting", terminating: "Terminating", waiting: "Waiting", off: "Node is off" };
const byId = (id) => document.getElementById(id);
const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

export class Stage {
  #parts;
  #ring = ""; // The id of the visible ring.
  #followed = ""; // The entry of the story that last selected a ring.
  #selected = ""; // The id of the selected pod.
  #resizes = new ResizeObserver(() => this.#drawFlows());

  // `parts` holds the latest state from the server.
  constructor(parts) {
    this.#parts = parts;
    this.#resizes.observe(byId("scene"));
    byId("stage").addEventListener("click", ({ target }) => {
      const [pod, ring] = [target.closest("[data-pod]")?.dataset.pod, target.closest("[data-ring]")?.dataset.ring];
      if (pod) this.#selected = pod === this.#selected ? "" : pod;
      if (ring) [this.#ring, this.#selected] = [ring, ""];
      if (pod || ring) this.update();
    });
  }

  detach() {
    this.#resizes.disconnect();
  }

  update() {
    const { pods, traffic, story, status } = this.#parts;
    const rings = [...new Set(pods.map((pod) => pod.ring))].sort((a, b) => (b === SCENE_RING) - (a === SCENE_RING) || a.localeCompare(b));
    const request = story[0]?.ring ? `${story[0].id} ${story[0].ring}` : this.#followed;
    if (request !== this.#followed) [this.#followed, this.#ring, this.#selected] = [request, story[0].ring, ""];
    if (rings.length && !rings.includes(this.#ring)) [this.#ring] = rings;
    byId("scene").hidden = false;
    byId("ring-tabs").hidden = rings.length < 2;
    renew(byId("ring-tabs"), element("span", "quiet", "Rings:"), ...rings.map((id) => this.#ringTab(id, status.errors)));
    renew(byId("meters"), ...traffic.map(meter));
    renew(byId("ring"), ...this.#ringContent(pods.filter((pod) => pod.ring === this.#ring)));
    const selected = pods.find((pod) => pod.id === this.#selected);
    renew(byId("details"), ...(selected ? this.#podDetails(selected) : statusDetails(status, this.#ring, pods.some((pod) => pod.cut_off || pod.phase === "off"))));
    this.#drawFlows();
  }

  #drawFlows() {
    if (byId("scene").checkVisibility()) drawFlows(byId("flows"), this.#parts.traffic);
  }

  #ringTab(id, errors) {
    const hasError = errors.some((error) => error.ring === id);
    const tab = element("button", hasError ? "error" : "", ringName(id), ...(hasError ? [" (error)"] : []));
    Object.assign(tab, { type: "button", ariaPressed: String(id === this.#ring) });
    tab.dataset.ring = id;
    return tab;
  }

  #ringContent(pods) {
    const title = this.#ring === "outside" ? "Pods without a ring in this cluster" : `Ring ${ringName(this.#ring)}`;
    const content = [element("h2", "", title, " ", element("span", "tag", `${counted(pods.length, "simulated pod")}`))];
    const groups = Map.groupBy(pods, (pod) => pod.group);
    const bindsOf = (name) => Object.entries(Object.assign({}, ...groups.get(name).map((pod) => pod.binds)));
    // A group comes before the groups that it binds to, so that its arrow points at one of them.
    const names = [...groups.keys()].sort((a, b) => bindsOf(b).length - bindsOf(a).length || a.localeCompare(b));
    names.forEach((name, index) => {
      const cards = element("div", "pods", ...groups.get(name).map((pod) => this.#podCard(pod, groups.get(name))));
      const group = element("div", "group", element("h3", "", name), cards, ...this.#holdNotice(name));
      group.dataset.id = name;
      content.push(group, ...bindsOf(name).map(([bind, target]) => bindArrow(name, bind, target, groups.has(target.group), names[index + 1])));
    });
    return content;
  }

  #holdNotice(group) {
    const { hold } = this.#parts;
    if (!hold || this.#ring !== SCENE_RING || group !== LEADER_GROUP) return [];
    return [element("p", "hold", element("strong", "", "The election is held open"), `, because ${hold}.`)];
  }

  #podCard(pod, group) {
    const isFollower = pod.phase === "ready" && !pod.leads && !pod.election_open && group.some((other) => other.leads);
    const role = pod.leads && pod.phase === "ready" ? "★ Leader" : isFollower ? "Follower" : PHASES[pod.phase];
    const facts = element("span", "facts", element("span", "", pod.version), " ", element("span", "node", pod.node));
    const error = pod.phase === "ready" && !pod.leads && this.#parts.status.errors.find(({ pods }) => pods.includes(pod.id));
    const card = element("button", `pod ${pod.cut_off ? "cut-off" : error ? "has-error" : pod.phase}${pod.leads ? " leader" : ""}`);
    card.append(element("strong", "name", pod.nickname), element("span", "role", pod.cut_off ? "Cut off" : error ? error.code : role), facts);
    if (pod.greeting && !["crashing", "off"].includes(pod.phase)) card.append(element("q", "", pod.greeting));
    if (pod.entries !== null) card.append(element("span", "entries", `${pod.entries.toLocaleString("en")} ${pod.entries === 1 ? "entry" : "entries"}`));
    Object.assign(card, { type: "button", title: pod.name, ariaPressed: String(pod.id === this.#selected) });
    Object.assign(card.dataset, { id: pod.uid, pod: pod.id });
    return card;
  }

  #podDetails(pod) {
    const member = this.#parts[pod.ring]?.groups.flatMap((group) => group.members).find(({ id }) => id === pod.id);
    const name = pod.nickname === pod.name ? [] : [" is the pod ", element("code", "", pod.name)];
    const sentence = pod.waits_for ? `It is waiting for ${pod.waits_for}.` : pod.cut_off ? "It is cut off from the network." : pod.phase === "off" ? "Its node is off." : (member?.said ?? "");
    const errors = this.#parts.status.errors.filter((error) => error.pods.includes(pod.id));
    const text = errors.length ? `${errors[0].code}: ${errors[0].meaning}` : sentence;
    return [element("p", "", element("strong", "", pod.nickname), ...name, `. ${text}`), ...(member ? [command(member.command)] : [])];
  }
}

// Leaves out the demo's own namespace.
function ringName(id) {
  return id === "outside" ? "no ring" : id.replace(/^habitat-demo\//, "");
}

// A Service may lead to pods outside the ring, so only a bind to a group that does not exist is shown as missing.
function bindArrow(group, name, target, exists, next) {
  const isMissing = !exists && !target.service;
  const label = target.service ? `Service ${target.service}` : target.group;
  const text = isMissing ? [` to ${label}, which no pod in this ring runs`] : [" to ", element("strong", "", label)];
  const arrow = element("p", `bind${isMissing ? " missing" : ""}${target.group === next ? " adjacent" : ""}`, element("span", "", "Bind ", element("code", "", name), ...text));
  arrow.dataset.id = `${group} ${name}`;
  return arrow;
}

function meter({ name, service, served, failed, lost, targets, history }, index) {
  const counts = [["served", served], ["failed", failed], ...(index ? [["lost", lost]] : [])];
  const figures = counts.map(([label, count]) => element("div", count ? label : "", element("dt", "", label), element("dd", "", count.toLocaleString("en"))));
  const seconds = [...Array(HISTORY_SECONDS - history.length).fill([0, 0]), ...history];
  const timeline = element("div", "timeline", ...seconds.map(([good, bad]) => element("i", bad ? "failed" : good ? "served" : "")));
  Object.assign(timeline, { title: "The last minute", ariaHidden: "true" });
  const route = "" in targets ? "The Service has no endpoint" : `to Service ${service}`;
  const isFailing = Object.values(targets).includes(false);
  return element("div", isFailing ? "meter failing" : "meter", element("h3", "", name), element("p", "route", route), element("dl", "", ...figures), timeline);
}

function statusDetails({ errors, settled }, ring, hasUnreachablePod) {
  const here = errors.filter((error) => error.ring === ring);
  const status = () => element("code", "", "kubectl habitat status -A"); // A node can be in only one place.
  if (here.length) {
    return here.map((error) => element("p", "error", status(), " reports ", element("strong", "", error.code), ". ", ...prose(error.meaning)));
  }
  if (hasUnreachablePod && settled) return [element("p", "", status(), " reports no errors yet. It takes the ring several seconds to notice that a pod does not answer.")];
  const verdict = errors.length ? " reports an error in another ring." : " reports no errors.";
  const text = settled || errors.length ? [status(), verdict] : ["The ring is changing."];
  return [element("p", settled ? "healthy" : "", ...text, element("span", "quiet", " Select a pod to see its real name and status."))];
}
