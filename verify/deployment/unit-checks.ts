import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../../scripts/release/artifacts.ts'
import type { Checklist } from '../checklist.ts'
import { eventually } from './programs.ts'
import { SystemdHost } from './systemd-host.ts'

/** Checks Synod under a real systemd, for `npm run deployment:check`. Each check boots a machine of its own. */
export async function checkUnits(list: Checklist): Promise<void> {
  const checks = {
    'etcd.service: Synod replaces etcd, and etcd comes back': replaceEtcd,
    'etcd.service: an older Node.js starts with the drop-in that doctor prints': replaceOnOlderNode,
    'etcd.service: doctor reads the settings as systemd does': compareSettings,
    'synod.service: the executable is watched, restarted and stopped': runExecutable,
    'synod.service: a member on Node.js uses the cache directory': runOnNode,
    'synod-sqlite.service: it serves SQL, and is watched, restarted and stopped': runSqlite,
    'synod-sqlite.service: a member is ready only once it has a quorum': waitForQuorum,
  }
  for (const [name, check] of Object.entries(checks)) {
    await list.check(name, async () => {
      await using host = new SystemdHost()
      await host.boot()
      host.run('ln -s /opt/release/synod /usr/bin/synod')
      await check(host)
    })
  }
}

/** Returns the commands of the manual's block that contains `text`, for a machine whose user is root. */
function fromManual(page: string, text: string): string {
  const blocks = readFileSync(join(root, 'docs/operate', page), 'utf8').match(/(?<=```sh\n).*?(?=```)/gs)
  const block = blocks?.find((candidate) => candidate.includes(text))
  assert.ok(block !== undefined, `${page} has no block with ${text}`)
  return block.replaceAll('sudo ', '')
}

function migrationStep(text: string): string {
  const variables = 'NAME=$(hostname) DATA=/var/lib/etcd/default PEER=http://127.0.0.1:2380; CLUSTER=$NAME=$PEER'
  // In etcd 3.4, etcdctl still has etcdutl's commands.
  return `${variables}\n${fromManual('replace-etcd-in-place.md', text).replace('etcdutl', 'etcdctl')}`
}

function replaceEtcd(host: SystemdHost): void {
  host.run('systemctl start etcd; etcdctl put a before')
  // A slow disk makes doctor exit with 1.
  const report = host.run('synod doctor --etcd /etc/default/etcd || true')
  assert.doesNotMatch(report, /^problem +(?! |disk)/m)
  assert.match(report, /ok +quota .*ok +downtime .*synod snapshot restore \/var\/lib\/etcd\/default /s)

  host.run('systemctl stop etcd')
  for (const step of ['restore "$DATA"', 'chown -R --reference', 'dpkg-divert --add']) host.run(migrationStep(step))
  assert.match(host.property('etcd', 'StatusText'), /serves clients/)
  assert.equal(host.property('etcd', 'NotifyAccess'), 'main')
  assert.match(host.run(migrationStep('--force-new-cluster')), /The clusters match/)

  const pid = host.property('etcd', 'MainPID')
  assert.equal(host.run(`cat /proc/${pid}/comm`), 'etcd')
  for (const line of host.run(`journalctl _PID=${pid} --output cat`).split('\n')) JSON.parse(line)
  host.run(`kill -HUP ${pid}; etcdctl put b after`)
  assert.equal(host.property('etcd', 'MainPID'), pid)

  for (const step of ['save back.db', 'restore back.db', 'dpkg-divert --remove']) host.run(migrationStep(step))
  assert.match(host.run('etcdctl endpoint status'), / 3\.4\./)
  assert.equal(host.run('etcdctl get a c --print-value-only'), 'before\nafter')
}

async function replaceOnOlderNode(host: SystemdHost): Promise<void> {
  const older = 'NODE_OPTIONS=--no-experimental-ffi'
  host.write('/etc/default/etcd', `${older}\nETCD_LISTEN_CLIENT_URLS=http://localhost:2379`)
  host.run('mv /usr/bin/etcd /usr/bin/etcd.distrib; ln -s /opt/source/packages/server/bin/synod.js /usr/bin/etcd')
  const report = host.run(`! ${older} /opt/source/packages/server/bin/synod.js doctor --etcd etcd.service`)
  const [advice = report, section, setting, file = ''] =
    /add the two lines (\S+) and (\S+) to (\S+),/.exec(report) ?? []

  host.run('systemctl start --no-block etcd')
  await eventually(() => assert.ok(host.run('journalctl --unit etcd --output cat').includes(advice), advice))
  assert.equal(host.property('etcd', 'ActiveState'), 'activating')

  host.write(file, `${section}\n${setting}\n`)
  host.run('systemctl daemon-reload; systemctl restart etcd; etcdctl put a b; systemctl stop etcd')
  // Synod has created this directory, and etcd must not serve it as an empty store.
  assert.match(host.run('! etcd.distrib --data-dir /var/lib/etcd/default 2>&1'), /not a directory/)
}

/** Replaces etcd with a program that records what it gets. */
function compareSettings(host: SystemdHost): void {
  const sample = (name: string): string => readFileSync(join(import.meta.dirname, 'samples', name), 'utf8')
  host.write('/etc/default/etcd', sample('etcd.env'))
  host.write('/etc/systemd/system/etcd.service.d/override.conf', sample('override.conf'))
  host.write(
    '/usr/bin/etcd',
    '#!/bin/sh\nprintf "%s\\0" "$@" >/tmp/args; grep -z ^ETCD_ /proc/$$/environ >/tmp/variables',
  )

  host.run('systemctl daemon-reload; systemctl start etcd')
  const recorded = (name: string): string[] => host.run(`cat /tmp/${name}`).split('\0').slice(0, -1)

  const read = `require('/opt/source/packages/server/src/cli/doctor/etcd/read-deployment.ts').readEtcdDeployment`
  const predicted = host.run(`node -C @synod/source -p "JSON.stringify(${read}('etcd.service'))"`)
  const { args, variables } = JSON.parse(predicted) as { args: string[]; variables: object }
  assert.deepEqual(args, recorded('args'))
  assert.deepEqual(new Set(Object.entries(variables).map((pair) => pair.join('='))), new Set(recorded('variables')))
}

/** Follows the production setup for one member, and returns the command for its clients. */
function setUp(host: SystemdHost): string {
  host.run(`
    synod certificates create --directory /pki --members a=127.0.0.1 --client app
    cp -r /pki/members/a /opt/release/synod.service .
    NAME=a ADDRESS=127.0.0.1 CLUSTER=a=https://127.0.0.1:2380
    ${fromManual('production.md', 'useradd')}`)
  const client = '/pki/clients/app/client'
  return `SYNOD_ENDPOINTS=https://127.0.0.1:2379 SYNOD_CACERT=/pki/ca.crt SYNOD_CERT=${client}.crt SYNOD_KEY=${client}.key synod`
}

async function runExecutable(host: SystemdHost): Promise<void> {
  const synod = setUp(host)
  const property = (name: string): string => host.property('synod', name)
  host.run(`printf 'backup-command: "false"\n' >>/etc/synod/synod.yaml`)
  host.run(`sed -i 's/^WatchdogSec=.*/WatchdogSec=10/' /etc/systemd/system/synod.service`)
  host.run(`systemctl enable --now synod; ${synod} put a b`)

  const notified = property('WatchdogTimestampMonotonic')
  await eventually(() => assert.match(host.run(`! ${synod} doctor`), /problem +backups .* failing/))
  await eventually(() => assert.notEqual(property('WatchdogTimestampMonotonic'), notified))
  assert.equal(property('NRestarts'), '0')

  host.run('systemctl kill --signal=KILL synod')
  await eventually(() => assert.deepEqual([property('NRestarts'), property('SubState')], ['1', 'running']))
  assert.equal(host.run(`${synod} get a --print-value-only`), 'b')
  host.run('systemctl stop synod')
  assert.deepEqual([property('Result'), property('ExecMainStatus')], ['success', '0'])

  host.run('echo unknown: 1 >>/etc/synod/synod.yaml; ! systemctl start synod')
  assert.deepEqual([property('SubState'), property('ExecMainStatus')], ['failed', '2'])
}

async function runOnNode(host: SystemdHost): Promise<void> {
  const synod = setUp(host)
  host.run(
    'ln -sf /opt/source/packages/server/bin/synod.js /usr/bin/synod; echo log-level: debug >>/etc/synod/synod.yaml',
  )
  host.run(`systemctl start synod; ${synod} put a b`)

  const awaitLog = async (pattern: RegExp): Promise<void> =>
    eventually(() => assert.match(host.run('journalctl --unit synod --output cat'), pattern))
  await awaitLog(/\/var\/cache\/synod\/.*saved the code cache/)
  host.run('systemctl restart synod')
  await awaitLog(/started from the code cache/)
}

/** The machine has no openssl. */
const sqliteToken = 't'.repeat(32)
const secretVariable = `SYNOD_SECRET=${'s'.repeat(32)}`

/** Follows the manual, and adds a secret and these variables. */
function setUpSqlite(host: SystemdHost, ...variables: readonly string[]): void {
  const steps = fromManual('install.md', 'synod-sqlite.service').replace('--now', '')
  const withToken = steps.replace('$(openssl rand -hex 32)', sqliteToken)

  host.run(`cp /opt/release/synod-sqlite.service .\n${withToken}`)
  for (const variable of [secretVariable, ...variables]) host.run(`echo ${variable} >>/etc/synod/sqlite.env`)
}

async function runSqlite(host: SystemdHost): Promise<void> {
  const property = (name: string): string => host.property('synod-sqlite', name)
  const replicate = (words: string): string =>
    host.run(`${secretVariable} synod replicate ${words} --endpoints 127.0.0.1:7101`)
  const fiveHundredRows = `json_each('[${'0,'.repeat(499)}0]')`
  const fill = `CREATE TABLE t AS SELECT randomblob(100) AS b FROM ${fiveHundredRows}, ${fiveHundredRows}`

  setUpSqlite(host, 'SYNOD_CLIENTS_LISTEN=127.0.0.1:7101', 'SYNOD_ARCHIVE=file:///srv/archive')
  host.write(
    '/etc/systemd/system/synod-sqlite.service.d/override.conf',
    '[Service]\nReadWritePaths=/srv/archive\nWatchdogSec=10',
  )
  host.run('install -d -o synod /srv/archive; systemctl daemon-reload; systemctl start synod-sqlite')
  assert.equal(property('StatusText'), 'serves http://127.0.0.1:8080')

  // The sandbox must allow threads, the temporary file of a sort, a query's process and the archive.
  const notified = property('WatchdogTimestampMonotonic')
  replicate(`sql --write "${fill}; CREATE INDEX i ON t (b)"`)
  replicate('archive snapshot')
  assert.match(replicate("sql 'SELECT count(*) FROM t'"), /250000/)
  await eventually(() => assert.notEqual(property('WatchdogTimestampMonotonic'), notified))
  assert.doesNotMatch(host.run('journalctl --unit synod-sqlite --output cat'), /"level":[45]0/)

  host.run('systemctl kill --signal=KILL synod-sqlite')
  await eventually(() => assert.deepEqual([property('NRestarts'), property('SubState')], ['1', 'running']))
  assert.match(replicate("sql 'SELECT count(*) FROM t'"), /250000/)

  host.run('systemctl stop synod-sqlite; test -f /var/lib/synod-sqlite/data/state.sqlite')
  assert.deepEqual([property('Result'), property('ExecMainStatus')], ['success', '0'])

  host.run('echo SYNOD_UNKNOWN=1 >>/etc/synod/sqlite.env; ! systemctl start synod-sqlite')
  assert.deepEqual([property('SubState'), property('ExecMainStatus')], ['failed', '2'])
}

async function waitForQuorum(host: SystemdHost): Promise<void> {
  const members = 'a=127.0.0.1:7001,b=127.0.0.1:7002'
  const state = (): string => host.property('synod-sqlite', 'ActiveState')
  setUpSqlite(host, 'SYNOD_NODE=a', `SYNOD_MEMBERS=${members}`)

  host.run('systemctl start --no-block synod-sqlite')
  await eventually(() => assert.match(host.run('journalctl --unit synod-sqlite --output cat'), /waits to join/))
  assert.equal(state(), 'activating')

  const second = `synod replicate serve --data /tmp/b --node b --members ${members} --http-listen 127.0.0.1:8081`
  host.run(`systemd-run --setenv=${secretVariable} ${second}`)
  await eventually(() => assert.equal(state(), 'active'))
}
