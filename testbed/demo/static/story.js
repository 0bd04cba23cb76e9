// Shows the story: the newest entry first, and its lines in the order in which they happened.

import { command, element, prose, time, withoutLink } from "/static/elements.js";
import { renew } from "/static/renew.js";

const NAMED_SOURCES = new Set(["controller", "client", "status"]);
const FOLLOW_PIXELS = 20;
const byId = (id) => document.getElementById(id);
let newestId = 0;

export function showStory(entries) {
  const list = byId("entries");
  const wasFollowing = Math.abs(hiddenBelow(list)) < FOLLOW_PIXELS || (list.scrollTop === 0 && hiddenBelow(list) < 0);
  renew(list, ...entries.map(entryItem));
  const [newest] = entries;
  if (!newest) return;
  renew(byId("latest"), element("strong", "", `${newest.title}: `), resultText(newest) || newest.lines.at(-1)?.text || "started");
  if (newest.id !== newestId) list.scrollTop = 0;
  else if (wasFollowing) list.scrollTop += Math.max(0, hiddenBelow(list)); // The end of a long entry stays in view.
  newestId = newest.id;
}

// Returns how far the newest entry extends below the visible part of the list.
function hiddenBelow(list) {
  return (list.firstElementChild ?? list).getBoundingClientRect().bottom - list.getBoundingClientRect().bottom;
}

function entryItem(entry) {
  const heading = element("h3", "", element("span", "", entry.title), element("time", "quiet", time(entry.started_at)));
  const item = element("li", entry.result ? "entry" : "entry running", heading);
  if (entry.command) item.append(command(entry.command));
  item.append(element("ol", "lines", ...entry.lines.map(lineItem)));
  const sentences = resultText(entry).replace(" Page requests:", "\nPage requests:").replace(" Writes:", "\nWrites:");
  if (entry.result) item.append(element("p", `result ${entry.succeeded ? (entry.lost ? "with-loss" : "") : "failed"}`, ...prose(sentences)));
  item.dataset.id = `entry ${entry.id}`;
  return item;
}

function resultText({ result, lost }) {
  return result && lost ? `Data was lost. ${result}` : result;
}

function lineItem({ seconds, source, text }) {
  const label = NAMED_SOURCES.has(source) ? [element("span", "source", source), " "] : [];
  return element("li", source, element("span", "quiet", `${seconds.toFixed(1)} s`), element("span", "", ...label, withoutLink(text).replace(/^\* /, "")));
}
