// @ts-check
// Writes the plan of replay.js as a whole test for each of the test packages.
/** @import { Replay, Step } from './replay.js' */

const task = 'Send input, wait until your service has handled it, and check its output.'
const unfilled = 'fill in exercise'

/** @type {Record<string, (plan: Replay) => string>} */
export const languages = { Python: python, JavaScript: javascript, Java: java, Go: go }

const quote = JSON.stringify

/** @type {(plan: Replay) => string} the flags of oncelog dev, as arguments of a call */
const flags = ({ brokers, topics, needsRegistry }) =>
  [
    ...(brokers > 1 ? ['--brokers', String(brokers)] : []),
    ...topics.flatMap(t => ['--topic', `${t.name}:${t.partitions}`]),
    ...(needsRegistry ? ['--schema-registry'] : []),
  ]
    .map(flag => quote(flag))
    .join(', ')

/** @type {(mark: string, notes: string[]) => string} */
const comments = (mark, notes) => notes.map(note => `${mark} ${note}\n`).join('')

/** @type {(step: Step) => string} the call of a method that Python, JavaScript and Java have in common */
const call = step => ('rule' in step ? `kafka.fault(${quote(step.rule)})` : `kafka.clock(${quote(step.clock)})`)

/** @type {(plan: Replay, lines: (round: Step[], i: number) => string[], indent: string) => string} */
const body = (plan, lines, indent) => plan.rounds.map((round, i) => indent + lines(round, i).join(`\n${indent}`)).join('\n\n')

/** @param {Replay} plan */
function python(plan) {
  const mark = flags(plan) && `@pytest.mark.oncelog(${flags(plan)})\n`
  return `${mark && 'import pytest\n\n\n'}${comments('#', plan.notes)}${mark}def test_survives_the_faults(kafka):
${body(plan, round => [...round.map(call), 'exercise(kafka)', 'kafka.end_faults()'], '    ')}


# ${task}
def exercise(kafka):
    raise NotImplementedError("${unfilled}")
`
}

/** @param {Replay} plan */
function javascript(plan) {
  return `import test from "node:test"
import * as oncelog from "oncelog"

${comments('//', plan.notes)}test("survives the faults", async () => {
  const kafka = await oncelog.start(${flags(plan)})

${body(plan, round => [...round.map(call), 'exercise(kafka)', 'kafka.endFaults()'].map(line => `await ${line}`), '  ')}
})

// ${task}
async function exercise(kafka) {
  throw new Error("${unfilled}")
}
`
}

/** @param {Replay} plan */
function java(plan) {
  return `import io.github.oncelog.*;
import org.junit.jupiter.api.Test;

${comments('//', plan.notes)}class CopiedTest {
    @Test
    void survivesTheFaults(@Oncelog${flags(plan) && `(flags = {${flags(plan)}})`} Broker kafka) throws Exception {
${body(plan, round => [...round.map(call), 'exercise(kafka)', 'kafka.endFaults()'].map(line => `${line};`), '        ')}
    }

    // ${task}
    void exercise(Broker kafka) throws Exception {
        throw new UnsupportedOperationException("${unfilled}");
    }
}
`
}

/** @param {Replay} plan */
function go(plan) {
  const isCluster = plan.brokers > 1 || plan.needsCluster
  const topics = plan.topics.map(t => `{Name: ${quote(t.name)}, Partitions: ${t.partitions}}`).join(', ')
  const options = `brokertest.Options{TCP: true${topics && `, Topics: []broker.NewTopic{${topics}}`}}`
  const notes = [...plan.notes, ...(plan.needsRegistry ? ['brokertest has no faults of a schema registry, so remove those.'] : [])]
  const hasClock = plan.rounds.flat().some(step => 'clock' in step)
  /** @type {(step: Step) => string[]} */
  const lines = step =>
    'rule' in step
      ? [`kafka.Fault(t, ${quote(step.rule)})`]
      : [
          `if err := kafka${isCluster ? '.Servers[0]' : ''}.Clock(t.Context(), ${goDuration(step.clock)}); err != nil {`,
          '\tt.Fatal(err)',
          '}',
        ]
  /** @type {(steps: Step[], i: number) => string[]} the faults of a subtest end with it */
  const round = (steps, i) => [
    `t.Run("round ${i + 1}", func(t *testing.T) {`,
    ...[...steps.flatMap(lines), 'exercise(t, kafka)'].map(line => `\t${line}`),
    '})',
  ]
  return `package service

import (
\t"testing"${hasClock ? '\n\t"time"' : ''}
${topics && '\n\t"github.com/oncelog/oncelog/broker"'}
\t"github.com/oncelog/oncelog/broker/brokertest"
)

${comments('//', notes)}func TestSurvivesTheFaults(t *testing.T) {
\tkafka := brokertest.${isCluster ? `StartCluster(t, ${plan.brokers}, ` : 'Start(t, '}${options})

${body(plan, round, '\t')}
}

// ${task}
func exercise(t *testing.T, kafka *brokertest.${isCluster ? 'Cluster' : 'Server'}) {
\tt.Fatal("${unfilled}")
}
`
}

/** @type {Record<string, number>} */
const nanoseconds = { h: 3600e9, m: 60e9, s: 1e9, ms: 1e6, µs: 1e3, ns: 1 }

/** @param {string} text a duration as Go prints it, such as 1m0s */
function goDuration(text) {
  const total = [...text.matchAll(/([\d.]+)(\D+)/g)].reduce((sum, [, n, unit]) => sum + Number(n) * nanoseconds[unit], 0)
  return total % 1e9 === 0 ? `${total / 1e9}*time.Second` : `${Math.round(total)}*time.Nanosecond`
}
