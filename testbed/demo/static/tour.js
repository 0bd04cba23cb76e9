// Shows the tour with which the demo begins: one tab for each chapter, with its exhibits side by side.

import { command, element } from "/static/elements.js";
import { tabs } from "/static/tabs.js";

const byId = (id) => document.getElementById(id);
let chosen = ""; // The id of the panel that the user has opened.

// Until the user selects a chapter, the one with the injected pod is open.
export function showTour(chapters) {
  byId("tour").hidden = !chapters.length;
  if (!chapters.length) return;
  const focused = byId("chapters").querySelector(":focus")?.id;
  const buttons = chapters.map(tab);
  byId("chapters").replaceChildren(...buttons);
  byId("exhibits").replaceChildren(...chapters.map(panel));
  const injection = chapters.findIndex(({ exhibits }) => exhibits.some(({ added }) => Object.keys(added).length));
  const earlierChoice = chosen;
  const open = tabs(buttons, (id) => (chosen = id));
  open(earlierChoice || `chapter-${Math.max(0, injection)}`);
  chosen = earlierChoice;
  if (focused) byId(focused).focus();
}

function tab({ title }, index) {
  const button = Object.assign(element("button", "", title), { type: "button", role: "tab", id: `chapter-${index}-tab` });
  button.setAttribute("aria-controls", `chapter-${index}`);
  return button;
}

function panel({ title, exhibits }, index) {
  return Object.assign(element("div", "chapter", ...exhibits.map(exhibitItem)), { role: "tabpanel", id: `chapter-${index}`, ariaLabel: title });
}

function exhibitItem(exhibit) {
  const item = element("div", "exhibit", element("p", "", exhibit.text));
  const added = Object.entries(exhibit.added).flatMap(([part, items]) => [element("dt", "", `+ ${part}`), element("dd", "", items)]);
  if (exhibit.source.length) item.append(element("pre", "", exhibit.source.join("\n")));
  if (exhibit.command) item.append(command(exhibit.command));
  if (exhibit.output.length) item.append(element("pre", "", exhibit.output.join("\n")));
  if (added.length) item.append(element("dl", "added", ...added));
  return item;
}
