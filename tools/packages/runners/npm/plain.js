// Without a test runner, a rule is judged when the process ends.
require('oncelog').start().then(kafka => kafka.fault('drop api=Produce topic=orders'))
