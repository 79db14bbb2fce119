// With this file and imports-too.js, each of two workers of Mocha has imported the package before it gets the tests.
require('oncelog')
