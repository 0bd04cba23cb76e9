// Small elements that all pages use.

export function element(name, className, ...children) {
  const node = document.createElement(name);
  if (className) node.className = className;
  node.append(...children);
  return node;
}

// Returns the nodes of a text in which `words` between backticks are code.
export function prose(text) {
  return text.split("`").map((part, index) => (index % 2 ? element("code", "", part) : part));
}

export function link(address, text) {
  return Object.assign(element("a", "", text), { href: address, target: "_blank", rel: "noreferrer" });
}

// Returns the nodes of a text in which URLs are links. Punctuation after a URL belongs to the sentence.
export function linked(text) {
  return text.split(/(https:\/\/[^\s)]*[^\s).,;:!?])/).map((part, index) => (index % 2 ? link(part, part) : part));
}

// Removes the address of the documentation from a message, where there is no room for it.
export const withoutLink = (text) => text.replace(/ \(https:\/\/\S+\)/g, "");

// Runs `copy`, and shows for a moment on the button whether that worked.
export async function reportCopy(button, copy) {
  button.label ??= button.textContent; // On a second click, the text may still be "Copied".
  button.textContent = await copy().then(() => "Copied", () => "Not allowed");
  setTimeout(() => {
    button.textContent = button.label ?? button.textContent;
    delete button.label;
  }, 1500);
}

// Returns a command with a button that copies it.
export function command(text) {
  const copy = Object.assign(element("button", "", "Copy"), { type: "button" });
  copy.dataset.copy = text;
  return element("div", "command", element("code", "", text), copy);
}

document.addEventListener("click", ({ target }) => {
  if (target.dataset.copy) reportCopy(target, () => navigator.clipboard.writeText(target.dataset.copy));
});

const clock = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23" });
export const time = (seconds) => clock.format(new Date(seconds * 1000));
