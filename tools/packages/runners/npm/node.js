const runner = require('node:test')
require('oncelog')
require('./cases')(runner)
