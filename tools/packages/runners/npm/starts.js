const oncelog = require('oncelog')

module.exports = async () => { globalThis.started = await oncelog.start('--topic', 'orders') }
