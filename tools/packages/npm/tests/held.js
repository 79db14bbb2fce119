// Prints the ids of the processes of a service. With an argument, it then waits to be killed. Otherwise it ends without a stop.
const oncelog = require('oncelog')
const { run } = require('./family')

oncelog.start().then(async kafka => {
  console.log(JSON.stringify([kafka.pid, ...await run(kafka)]))
  if (process.argv.length > 2) setTimeout(() => {}, 600_000)
})
