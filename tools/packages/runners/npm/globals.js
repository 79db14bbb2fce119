// For Jest and Mocha.
const { before = globalThis.beforeAll, after = globalThis.afterAll } = globalThis
require('./cases')({ describe, it, before, after, beforeEach, afterEach })
