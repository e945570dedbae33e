// Logs the steps on standard input with pino or with winston, as the argument says.
const winston = require("winston");

const byPino = require("pino")();
const byWinston = winston.createLogger({
  format: winston.format.combine(winston.format.timestamp(), winston.format.json()),
  transports: [new winston.transports.Console()],
});

for (const line of require("fs").readFileSync(0, "utf8").trim().split("\n")) {
  const { action, context, parameters } = JSON.parse(line);
  if (process.argv[2] === "pino") {
    byPino.child(context).info(parameters, action);
  } else {
    byWinston.child(context).info(action, parameters);
  }
}
