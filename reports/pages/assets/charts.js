// Charts: pointing at a time, or an arrow key, shows the numbers of that bucket of the run.
"use strict";
for (const figure of document.querySelectorAll("figure.run")) {
  const data = JSON.parse(document.getElementById("data").textContent);
  const buckets = data.series[0].rate.length;
  const view = figure.querySelector(".zoom");
  const axis = figure.querySelector(".axis");
  const cursor = figure.querySelector(".cursor");
  const details = figure.querySelector(".details");
  let chosen = -1;

  const duration = (ms) => (ms >= 1000 ? `${+(ms / 1000).toPrecision(3)} s` : `${+ms.toPrecision(3)} ms`);
  const describe = (series, bucket) => {
    const latency = series.median[bucket] === null
      ? "none completed"
      : `median ${duration(series.median[bucket])}, 99% within ${duration(series.slowest[bucket])}`;
    const errors = series.errors[bucket] ? `, ${series.errors[bucket]} failed or without a response` : "";
    return `${series.name}: ${series.rate[bucket]} per second, ${latency}${errors}`;
  };
  const show = (bucket) => {
    chosen = Math.min(buckets - 1, Math.max(0, bucket));
    cursor.hidden = false;
    cursor.style.left = `${(100 * (chosen + 0.5)) / buckets}%`;
    const from = +(chosen * data.seconds).toPrecision(6);
    const lines = [`from ${from} s to ${+(from + data.seconds).toPrecision(6)} s`];
    if (data.gone.length) lines.push(`acknowledged messages that are gone: ${data.gone[chosen]}`);
    details.classList.remove("hint");
    details.textContent = [...lines, ...data.series.map((series) => describe(series, chosen))].join("\n");
  };
  const point = (event) => {
    const box = axis.getBoundingClientRect();
    show(Math.floor((buckets * (event.clientX - box.left)) / box.width));
  };
  axis.addEventListener("pointermove", point);
  axis.addEventListener("pointerdown", point);
  const STEPS = { ArrowLeft: -1, ArrowRight: 1, PageUp: -10, PageDown: 10, Home: -buckets, End: buckets };
  view.addEventListener("keydown", (event) => {
    if (event.key in STEPS) {
      show(chosen + STEPS[event.key]);
      const left = (axis.offsetWidth * (chosen + 0.5)) / buckets;
      if (left < view.scrollLeft || left > view.scrollLeft + view.clientWidth) view.scrollLeft = left - view.clientWidth / 2;
      event.preventDefault();
    }
  });
}
