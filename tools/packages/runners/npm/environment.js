const { TestEnvironment } = require('jest-environment-node')
const oncelog = require('oncelog')

module.exports = class extends TestEnvironment {
  async setup() {
    await super.setup()
    this.global.started = await oncelog.start('--topic', 'orders')
  }
}
