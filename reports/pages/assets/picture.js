// The arrow keys, Home and End go from row to row of a picture, unless the focus is in the diagram of all steps.
"use strict";
{
  const rows = [...document.querySelectorAll("figure.picture .row")];
  const show = (index) => rows.forEach((row, k) => row.toggleAttribute("aria-current", k === index));

  const KEYS = { ArrowDown: 1, ArrowRight: 1, ArrowUp: -1, ArrowLeft: -1, Home: -Infinity, End: Infinity };
  const step = (event) => {
    if (!(event.key in KEYS) || event.ctrlKey || event.metaKey || event.altKey) return;
    if (!rows.length || document.activeElement.closest("figure.steps")) return;
    const now = rows.findIndex((row) => row.hasAttribute("aria-current"));
    const next = Math.min(rows.length - 1, Math.max(0, now + KEYS[event.key]));
    show(next);
    rows[next].scrollIntoView({ block: "nearest" });
    event.preventDefault();
    event.stopPropagation();
  };
  window.addEventListener("keydown", step, { capture: true }); // before the diagram's listener
  rows.forEach((row, index) => row.addEventListener("click", () => show(index)));
}
