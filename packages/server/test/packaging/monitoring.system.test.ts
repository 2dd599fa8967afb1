import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { today } from 'synod/internal/runtime'
import { deadLinks } from '../../../../scripts/links.ts'
import { askHttp } from '../fixtures/ask-http.ts'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'
import { freePorts } from '../fixtures/ports.ts'
import { synod, temporaryFolder } from '../fixtures/processes.ts'
import { readMetrics } from '../fixtures/read-metrics.ts'
import { RealCluster } from '../fixtures/real-cluster.ts'

// Goal: the alert rules and the dashboard name only metrics and runbooks that exist. Method: compare them with the
// metrics of a real member. `npm run kubernetes:check` evaluates the expressions.

const root = join(import.meta.dirname, '../../../..')
const read = (path: string): string => readFileSync(join(root, path), 'utf8')

interface Rule {
  readonly expr: string
  readonly annotations: { readonly runbook_url: string }
}

/** `prefix` selects the server: it is empty for the etcd-compatible one. */
function rulesOf(prefix: '' | 'sqlite-'): Rule[] {
  const { groups } = parse(read(`packaging/chart/monitoring/${prefix}alerts.yaml`)) as { groups: { rules: Rule[] }[] }
  return groups.flatMap((group) => group.rules)
}

/** Returns the metrics that the alerts and the dashboard name, but which a member's exposition lacks. */
function missingMetrics(prefix: '' | 'sqlite-', exposition: string): string[] {
  const { types } = readMetrics(exposition)
  // A histogram is queried by its buckets.
  const exported = new Set([...types].map(([name, type]) => (type === 'histogram' ? `${name}_bucket` : name)))

  const { panels } = JSON.parse(read(`packaging/chart/monitoring/${prefix}dashboard.json`)) as {
    panels: { targets?: { expr: string }[] }[]
  }
  const panelQueries = panels.flatMap(({ targets = [] }) => targets)
  const expressions = [...rulesOf(prefix), ...panelQueries].map(({ expr }) => expr)

  // Every selector has a job label, so each metric name is followed by a brace.
  const named = new Set(expressions.join('\n').match(/\w+(?=\{)/g))
  expect(named.size).toBeGreaterThan(20)
  return [...named].filter((name) => !exported.has(name))
}

test('a member exports every metric in the alerts and the dashboard', async () => {
  // Some metrics exist only with a certificate and with backups, so the member gets both.
  using folder = temporaryFolder()
  const { cert, key } = writePair(folder.path, 'server', new TestAuthority().issue())
  const settings = { certFile: cert, keyFile: key, listenMetricsUrls: 'https://127.0.0.1:0' }
  const cluster = await new RealCluster({ ...settings, backupDir: join(folder.path, 'backups') }).start(1)
  onTestFinished(async () => cluster.stop())

  const port = Number(new URL(cluster.member(1).url).port)
  const { text } = await askHttp(port, 'GET', '/metrics')

  // Prometheus itself records `up`.
  expect(missingMetrics('', text)).toEqual(['up'])
})

test('a SQLite server exports every metric in its alerts and its dashboard', async () => {
  using data = temporaryFolder()
  using archive = temporaryFolder()
  const port = await freePorts(1)
  const flags = [
    `--data=${data.path}`,
    `--archive=${pathToFileURL(archive.path).href}`,
    `--http-listen=127.0.0.1:${port}`,
  ]
  await using server = synod(['replicate', 'serve', `--create=${today()}`, ...flags])
  await server.said(/^http:/m)

  const missing = async (): Promise<string[]> =>
    missingMetrics('sqlite-', (await askHttp(port, 'GET', '/metrics')).text)

  await expect.poll(missing).toEqual(['up'])
})

test('every alert links to a section of the manual', () => {
  const links = [...rulesOf(''), ...rulesOf('sqlite-')].map(({ annotations }) => annotations.runbook_url)
  const pages = links.map((link) => link.replace(/#.*/, '')).map((path) => ({ path, text: read(path) }))
  // `deadLinks` checks Markdown pages, so put the links into one.
  const alerts = { path: 'alerts.md', text: links.map((link) => `[runbook](${link})`).join('\n') }

  const dead = deadLinks([alerts, ...pages], (path) => existsSync(join(root, path)))

  expect(dead).toEqual([])
})
