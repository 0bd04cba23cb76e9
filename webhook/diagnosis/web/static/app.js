// The playground: sends the text to the webhook after every change, and shows the response.

import { Editor } from "./editor.js";
import { element, link, linked, prose, reportCopy } from "./elements.js";
import { Result } from "./result.js";
import { pack, unpack } from "./share.js";
import { tabs } from "./tabs.js";

const ACCEPTED = / (created|configured|unchanged)( \(server dry run\))?$/; // The end of kubectl's line about an accepted object.
const isError = (mark) => mark.level === "error";
const byId = (id) => document.getElementById(id);
const start = await (await fetch("/start")).json();
const editors = {
  workload: new Editor(byId("workload"), "Workload in YAML", changed),
  policy: new Editor(byId("policy"), "Policy in YAML", changed),
};
const examples = { workload: start.workloads, policy: start.policies };
const result = new Result(byId("result"), explain);
let tab = "workload";
let preview = { text: "", marks: [], said: [], pods: [], pieces: [], rules: [] };
let output;
let previewListener;
let untouched = false;
let requesting = false;
let outdated = false;
let saves = 0;

function state() {
  const chosen = [...byId("defaults-list").querySelectorAll("li")].filter((row) => row.querySelector(":checked"));
  const defaults = Object.fromEntries(chosen.map((row) => [row.dataset.name, row.querySelector("[type=text]").value]));
  const namespace = previewListener ? { enabled: true, defaults: {} } : { enabled: byId("enabled").checked, defaults };
  return { manifest: editors.workload.text, policy: editors.policy.text, ...namespace };
}

function restore({ manifest = "", policy = "", enabled = true, defaults = {} }) {
  editors.workload.text = manifest;
  editors.policy.text = policy;
  byId("enabled").checked = enabled;
  for (const row of byId("defaults-list").children) {
    const value = defaults[row.dataset.name];
    row.querySelector("[type=checkbox]").checked = value !== undefined;
    if (value !== undefined) row.querySelector("[type=text]").value = value;
  }
  result.reveal();
  changed();
}

async function restoreAddress() {
  try {
    restore(await unpack(location.hash.slice(1)));
  } catch {
    untouched = true;
    restore({ manifest: start.workloads.find((example) => example.name === "standalone").text });
  }
}

// The address holds the text, so that a reload keeps it, even while the server does not respond.
async function saveAddress() {
  const save = ++saves;
  const fragment = await pack(state());
  try {
    if (save === saves) history.replaceState(null, "", "#" + fragment);
  } catch {
    setTimeout(() => save === saves && saveAddress(), 1000); // Safari and Firefox refuse too many changes within seconds.
  }
}

// Previews are requested one at a time, and the latest text is always requested last.

async function changed() {
  saveAddress();
  outdated = true;
  if (requesting) return;
  requesting = true;
  while (outdated) {
    outdated = false;
    await requestPreview(state());
  }
  requesting = false;
}

async function requestPreview(request) {
  byId("defaults-count").textContent = Object.keys(request.defaults).length;
  try {
    const headers = { "Content-Type": "application/json" };
    const response = await fetch("/preview", { method: "POST", headers, body: JSON.stringify(request) });
    const body = await response.json();
    if (!response.ok) throw new Error(body.message);
    showPreview(body);
  } catch (error) {
    setPanel("said", element("span", "error", `The playground did not respond: ${error.message}`));
    byId("result").classList.add("stale");
    offerResult(false);
  }
}

// An earlier result stays visible while the user types, but it must not be taken for that of the current text.
function offerResult(isCurrent) {
  for (const id of ["copy", "download"]) byId(id).disabled = !isCurrent;
}

function showPreview(body) {
  for (const [source, editor] of Object.entries(editors)) {
    const marks = body.marks.filter((mark) => mark.source === source);
    editor.marks = marks;
    byId(`${source}-tab`).classList.toggle("error", marks.some(isError));
  }
  const refused = body.marks.some((mark) => mark.source === "workload" && isError(mark)) && !body.pieces.length;
  byId("result").classList.toggle("stale", refused);
  byId("namespace").disabled = body.described;
  byId("described").hidden = !body.described;
  const reviews = body.reviews === 1 ? "1 review" : `${body.reviews} reviews`;
  byId("time").textContent = body.reviews ? `${reviews} in ${(body.seconds * 1000).toFixed(1)} ms` : "";
  output = undefined;
  preview = body;
  offerResult(body.text !== null);
  if (body.text !== null) result.show(body.text, body.pieces);
  showMessages();
  previewListener?.(preview);
}

// Fills a panel unless its text stays the same, which a screen reader would announce again.
function setPanel(id, ...parts) {
  const next = element("div", "", ...parts);
  if (next.textContent !== byId(id).textContent) byId(id).replaceChildren(...next.childNodes);
}

// Fills the panel below the editor.
function showMessages() {
  const marks = preview.marks.filter((mark) => mark.source === tab);
  const place = (mark) => element("span", mark.level, `${tab}.yaml:${mark.line}:${mark.column}: ${mark.text}\n`);
  const places = marks.map(place);
  if (output?.bothTabs || (output && tab === "workload")) {
    setPanel("said", element("span", "command", output.heading + "\n"), ...output.lines.map(kubectlLine));
  } else if (tab === "policy") {
    setPanel("said", ...places, ...(marks.some(isError) ? [] : policyVerdict()));
  } else {
    const lines = preview.said.length ? [...marks.filter((mark) => mark.from_parser).map(place), ...preview.said.map(kubectlLine)] : places;
    setPanel("said", element("span", "command", lines.length ? "$ kubectl apply -f workload.yaml\n" : "Write a workload, or select an example."), ...lines);
  }
}

function kubectlLine(line) {
  const level = line.startsWith("Warning:") ? "warning" : ACCEPTED.test(line) ? "" : "error";
  return element("span", level, ...linked(line + "\n"));
}

function policyVerdict() {
  if (!editors.policy.text.trim()) return ["There is no policy. Select an example, or write one."];
  const problems = preview.marks.filter((mark) => mark.source === "workload");
  const lines = problems.map((mark) => element("span", mark.level, `workload.yaml:${mark.line}: ${mark.text}\n`));
  if (preview.text === null) return ["The policy is valid. The workload cannot be read:\n", ...lines];
  if (problems.some(isError)) return ["The policy is valid. The workload is refused:\n", ...lines];
  if (!preview.pods.length) return ["The policy is valid.\n", ...lines];
  if (!preview.rules.length) return ["The policy is valid, but none of its rules matches the workload.\n", ...lines];
  return [`The policy is valid, and it allows the workload. Matching rules: ${preview.rules.join(", ")}.\n`, ...lines];
}

function explain(piece) {
  editors.workload.cause = piece?.said ?? 0;
  if (!piece) {
    const hint = preview.pieces.length ? "The webhook added the highlighted lines. Select one to see why." : "";
    setPanel("why", ...preview.pods.map((text) => element("p", "", ...prose(text))), element("p", "quiet", hint));
    return;
  }
  const { title, source, text, page } = piece.cause;
  const where = piece.said ? `${source.replace(/\.$/, "")}, line ${piece.said}.` : source;
  setPanel("why", element("h3", "", title), element("p", "", where), element("p", "", ...prose(text)), link(`${start.docs}/${page}`, "Documentation"));
}

// The demo of `make run` extends this page through this object.
export const playground = {
  get manifest() {
    return editors.workload.text;
  },
  set manifest(text) {
    editors.workload.text = text;
    result.reveal();
    changed();
  },
  get policy() {
    return editors.policy.text;
  },
  set policy(text) {
    editors.policy.text = text;
    changed();
  },
  // Whether the page was opened without a text in its address.
  get untouched() {
    return untouched;
  },
  // Calls `listener` with each preview, starting now. While there is one, the settings of the namespace are ignored.
  set onPreview(listener) {
    previewListener = listener;
    changed();
  },
  addExample(example) {
    examples.workload = [example, ...examples.workload.filter(({ name }) => name !== example.name)];
    listExamples();
  },
  // Replaces the messages below the editor until the text changes.
  showOutput(heading, lines = [], bothTabs = false) {
    output = { heading, lines, bothTabs };
    showMessages();
  },
};

const openTab = tabs([byId("workload-tab"), byId("policy-tab")], (name) => {
  tab = name;
  listExamples();
  showMessages();
});

function listExamples() {
  const options = examples[tab].map((example) => new Option(`${example.name}: ${example.title}`, example.name));
  byId("examples").replaceChildren(new Option("Examples", ""), ...options);
}

function listDefaults() {
  const rows = start.defaults.map(({ name, text, example }) => {
    const row = element("li");
    row.dataset.name = name;
    const box = Object.assign(element("input"), { type: "checkbox" });
    const value = Object.assign(element("input"), { type: "text", value: example, ariaLabel: `Value of ${name}` });
    value.addEventListener("input", () => (box.checked = true));
    const label = element("label", "", box, element("code", "", name));
    label.title = text;
    row.append(label, value);
    return row;
  });
  byId("defaults-list").replaceChildren(...rows);
}

byId("examples").addEventListener("change", (event) => {
  const example = examples[tab].find(({ name }) => name === event.target.value);
  event.target.value = "";
  history.pushState(null, "", location.hash); // "Back" then restores the previous text.
  editors[tab].text = example.text;
  result.reveal();
  changed();
});
byId("copy").addEventListener("click", (event) => reportCopy(event.target, () => navigator.clipboard.writeText(preview.text)));
byId("share").addEventListener("click", (event) => reportCopy(event.target, () => navigator.clipboard.writeText(location.href)));
byId("download").addEventListener("click", () => {
  const file = element("a");
  file.href = URL.createObjectURL(new Blob([preview.text], { type: "application/yaml" }));
  file.download = "injected.yaml";
  file.click();
  URL.revokeObjectURL(file.href);
});
byId("rings").hidden = location.pathname === "/"; // The dashboard serves this page at another path.
listDefaults();
byId("namespace").addEventListener("change", changed);
byId("defaults").addEventListener("input", changed);
window.addEventListener("popstate", restoreAddress);
openTab(tab);
await restoreAddress();
