require('./imports')
