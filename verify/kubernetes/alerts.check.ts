import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { temporaryFolder } from '../../packages/server/test/fixtures/processes.ts'
import { alertCases, type AlertCase } from './alert-cases.ts'
import { installed } from './programs.ts'
import { sqliteAlertCases } from './sqlite-alert-cases.ts'

// Goal: each alert fires when it should, and only then, and Prometheus accepts the dashboard's queries.
// Method: promtool evaluates the rules on made-up series.

const monitoring = join(import.meta.dirname, '../../packaging/chart/monitoring')
const alertFiles = ['alerts.yaml', 'sqlite-alerts.yaml'].map((name) => join(monitoring, name))

interface Rule {
  readonly alert: string
  readonly labels: object
  readonly annotations: { readonly summary: string }
}

const rules = alertFiles.flatMap((file) => {
  const { groups } = parse(readFileSync(file, 'utf8')) as { groups: { rules: Rule[] }[] }
  return groups.flatMap((group) => group.rules)
})

/** Runs `promtool COMMAND rules` on a file with this content, and returns its complaints. */
function promtool(command: 'check' | 'test', content: object): string {
  using folder = temporaryFolder()
  const file = join(folder.path, 'input.json')
  writeFileSync(file, JSON.stringify(content))
  const { status, output } = spawnSync(installed('promtool'), [command, 'rules', file], { encoding: 'utf8' })
  return status === 0 ? '' : `promtool failed: ${output.join('')}`
}

function scenario(alertname: string, input: AlertCase['firing'], expected: readonly object[]): object {
  return {
    interval: '1m',
    input_series: input.map(([series, values]) => ({ series, values })),
    alert_rule_test: [{ eval_time: '60m', alertname, exp_alerts: expected }],
  }
}

test.each(rules)('$alert fires on its problem, and not on a near miss', ({ alert, labels, annotations }) => {
  const given = alertCases[alert] ?? sqliteAlertCases[alert]
  if (given === undefined) throw new Error(`add a case for ${alert} to alert-cases.ts or sqlite-alert-cases.ts`)
  const summary = annotations.summary.replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, (_, name: string) =>
    String(given.labels[name]),
  )
  const fired = {
    exp_labels: { job: 'synod', namespace: 'prod', ...labels, ...given.labels },
    exp_annotations: { ...annotations, summary },
  }
  const tests = [scenario(alert, given.firing, [fired]), scenario(alert, given.quiet, [])]
  expect(promtool('test', { rule_files: alertFiles, tests })).toBe('')
})

const failures = ['synod_backup_failures_total{job="synod"}', '9x60'] as const
const lastBackup = 'synod_backup_last_success_timestamp_seconds{job="synod"}'

test.each([
  ['SynodNoQuorum', 'fires when all pods are gone', [['up{job="synod"}', '1x10']], 1],
  ['SynodSqliteUnavailable', 'fires when all pods are gone', [['up{job="synod"}', '1x10']], 1],
  [
    'SynodSqliteArchiveBehind',
    'fires if the leader has no archive',
    [['synod_replicate_is_leader{job="synod"}', '1x60']],
    1,
  ],
  ['SynodBackupFailing', 'lasts while retries are hours apart', [failures, [lastBackup, '-100000x60']], 1],
  ['SynodBackupFailing', 'ends with a successful backup', [failures, [lastBackup, '-100000x50 3000x9']], 0],
] as const)('%s %s', (alert, _, input, value) => {
  const expr = `count(ALERTS{alertname="${alert}",alertstate="firing"}) or vector(0)`
  const input_series = input.map(([series, values]) => ({ series, values }))
  const promql_expr_test = [{ expr, eval_time: '60m', exp_samples: [{ labels: '{}', value }] }]
  expect(
    promtool('test', { rule_files: alertFiles, tests: [{ interval: '1m', input_series, promql_expr_test }] }),
  ).toBe('')
})

test.each(['dashboard.json', 'sqlite-dashboard.json'])('the queries of %s are valid', (name) => {
  const { panels } = JSON.parse(readFileSync(join(monitoring, name), 'utf8')) as {
    panels: { targets?: { expr: string }[] }[]
  }
  const queries = panels
    .flatMap(({ targets = [] }) => targets)
    .map(({ expr }, i) => ({ record: `query_${i}`, expr: expr.replaceAll('$__rate_interval', '5m') }))
  expect(promtool('check', { groups: [{ name: 'dashboard', rules: queries }] })).toBe('')
})
