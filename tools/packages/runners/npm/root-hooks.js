exports.mochaHooks = { beforeAll: require('./starts') }
