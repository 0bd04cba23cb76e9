// The page of `make run`: adds the live cluster to the playground, and passes the server's state on to its parts.

import { command, element, time } from "/static/elements.js";
import { follow } from "/static/follow.js";
import { renew } from "/static/renew.js";
import { tabs } from "/static/tabs.js";
import { ManifestView } from "./manifest.js";
import { post } from "./request.js";
import { Stage } from "./stage.js";
import { showStory } from "./story.js";
import { showTour } from "./tour.js";

const SUGGESTIONS = ["kubectl get pods -L habitat.sh/leader", "kubectl habitat status -A", "kubectl habitat doctor"];
const byId = (id) => document.getElementById(id);
const template = new DOMParser().parseFromString(await (await fetch("/live/static/live.html")).text(), "text/html");
const notice = template.getElementById("notice");
const parts = {};
let views;
let lostAt = "";
let requesting = false;

function build() {
  const main = Object.assign(document.querySelector("main"), { id: "manifest" });
  document.title = "Habitat webhook demo";
  renew(document.querySelector("h1 span"), "demo");
  document.querySelector("h1").after(template.getElementById("views"), template.getElementById("links"));
  main.before(template.getElementById("live"));
  byId("examples").after(template.getElementById("apply"));
  document.body.classList.add("has-cluster");
  const open = tabs([byId("live-tab"), byId("manifest-tab")], (name) => document.body.classList.toggle("live", name === "live"));
  const manifest = new ManifestView(() => open("live"));
  open("live");
  renew(byId("suggestions"), ...SUGGESTIONS.map(command));
  byId("show-added").addEventListener("click", () => {
    open("manifest");
    manifest.showScene();
  });
  byId("show-tour").addEventListener("click", () => {
    byId("chapters").querySelector("[aria-selected=true]")?.focus();
    byId("tour").scrollIntoView({ block: "nearest" });
  });
  byId("actions").addEventListener("click", ({ target, detail }) => startAction(target.closest("[data-action]"), detail > 0));
  return { open, manifest, stage: new Stage(parts) };
}

// Leaves the plain playground, with the reason why there is no live view.
function showUnavailable(reason) {
  renew(notice, reason, ...(parts.cluster.dashboard ? [" ", Object.assign(element("a", "", "Open the dashboard."), { href: "/dashboard" })] : []));
  if (!views) return;
  views.open("manifest");
  views.manifest.detach();
  views.stage.detach();
  for (const id of ["views", "links", "live", "apply"]) byId(id).remove();
  document.body.classList.remove("has-cluster");
  views = undefined;
}

function update(changes) {
  if (lostAt) location.reload(); // Another cluster may be running now.
  Object.assign(parts, changes);
  const { phase, reason, steps } = parts.cluster;
  if (phase === "unavailable") {
    showUnavailable(reason);
    return;
  }
  views ??= build();
  const isLive = phase === "live" && Boolean(parts.pods);
  byId("start").hidden = isLive;
  byId("own-shell").disabled = !isLive;
  if (changes.cluster) {
    renew(byId("steps"), ...steps.map(stepItem));
    renew(byId("export"), command(parts.cluster.export));
  }
  if (changes.tour) showTour(parts.tour);
  if (changes.actions) showActions(parts.actions);
  if (changes.story) showStory(parts.story);
  views.manifest.update(parts.manifest, parts.policy, isLive, parts.story[0]?.result);
  if (isLive) views.stage.update();
}

function stepItem({ title, state, seconds }) {
  const item = element("li", state, element("span", "", title), element("span", "quiet", state === "done" ? `${seconds.toFixed(1)} s` : ""));
  if (state === "running") item.ariaCurrent = "step";
  return item;
}

function showActions(actions) {
  for (const category of ["change", "break"]) {
    renew(byId(category), ...actions.filter((action) => action.category === category).map(actionButton));
  }
}

function actionButton({ id, title, description, enabled, running }) {
  const button = element("button", "action", element("strong", "", title), element("span", "quiet", description));
  Object.assign(button, { type: "button", ariaDisabled: String(!enabled), ariaBusy: String(running) });
  button.dataset.action = id;
  return button;
}

async function startAction(button, byPointer) {
  if (!button || button.ariaDisabled === "true" || requesting) return;
  requesting = true;
  // On a phone, the scene is above the buttons. The keyboard's focus must stay in view.
  if (byPointer && byId("scene").getBoundingClientRect().top < 0) byId("stage").scrollIntoView();
  const refusal = await post("/live/action", { action: button.dataset.action }).then(() => "", (error) => error.message);
  renew(byId("refused"), refusal);
  requesting = false;
}

document.querySelector("header").append(notice);
follow("/live/feed", update, () => {
  lostAt ||= time(Date.now() / 1000);
  document.body.classList.add("stale");
  renew(notice, `The demo has not responded since ${lostAt}. Check that “make run” is still running. This page reconnects automatically.`);
});
