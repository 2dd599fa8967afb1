import assert from 'node:assert/strict'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../free-ports.ts'
import { installTool, isWindows, npm, paste, synod, withPath, type Program } from './programs.ts'

/** Wine on a busy machine is slow. */
const patiently = ['--command-timeout', '60s']
/** The cmd.exe of Windows exits with 1 for a missing command, which `lock` turns into 127. Wine's has its own code. */
const notFoundUnderWine = 9009

export async function clusterSurvivesKill(folder: string): Promise<void> {
  const port = await freePorts(6)
  const everyMember = ['--endpoints', [0, 2, 4].map((offset) => `127.0.0.1:${port + offset}`).join(), ...patiently]
  await using cluster = npm(['start', '--', '--data-dir', folder, '--base-port', String(port)])
  await cluster.said(/Logs are in/)
  await synod(['put', 'before', 'the kill', ...everyMember]).succeeded()

  const [, leader = ''] = await cluster.said(/^ +(m\d .* leader)\s*$/m)
  const [, url = '', pid = ''] = /(http\S+) .* pid (\d+)/.exec(leader) ?? []
  process.kill(Number(pid), 'SIGKILL')
  const [, restart = ''] = await cluster.said(/To start it:\s+(.+)\n/)
  await synod(['put', 'after', 'the kill', ...everyMember]).succeeded()

  await using restarted = paste(restart)
  await restarted.said(/serves clients/)
  const keys = await synod(['get', '', '--prefix', '--keys-only', '--endpoints', url, ...patiently]).succeeded()
  assert.deepEqual(keys.split('\n'), ['after', 'before'])
}

export async function scheduledBackupSucceeds(folder: string): Promise<void> {
  const backups = join(folder, 'backups')
  const uploaded = join(folder, 'uploaded.db')
  installTool(folder, 'upload', `require('node:fs').copyFileSync(process.argv[2], ${JSON.stringify(uploaded)})`)
  const upload = isWindows ? 'upload "%BACKUP_FILE%"' : 'upload "$BACKUP_FILE"'

  await using member = startMember(folder, await freePorts(2), ['--backup-dir', backups, '--backup-command', upload])
  const [outcome] = await member.said(/saved backup|the backup failed.*/)

  assert.equal(outcome, 'saved backup')
  assert.equal(readdirSync(backups).filter((name) => name.endsWith('.db')).length, 1)
  await synod(['snapshot', 'restore', uploaded, '--data-dir', join(folder, 'restored')]).succeeded()
}

export async function lockRunsTool(folder: string): Promise<void> {
  await using member = startMember(folder, await freePorts(2))
  const flags = await clientFlagsOf(member)
  installTool(folder, 'tool', 'console.log(JSON.stringify(process.argv.slice(2))); process.exitCode = 7')
  const lock = (...command: readonly string[]): Program =>
    synod(['lock', 'L', ...flags, '--', ...command], { cwd: folder, env: withPath(folder) })

  const args = ['two words', '', 'a&b|c', '" & echo>injected & "', 'C:\\folder\\', "it's", '$HOME', '%PATH%', '^!']
  const found = lock('tool', ...args)
  assert.equal((await found.ended()).code, 7, found.output)
  assert.deepEqual(JSON.parse(found.output), args)
  assert.equal(existsSync(join(folder, 'injected')), false)

  const missing = lock('no-such-tool')
  const { code } = await missing.ended()
  assert.ok(code === 127 || code === notFoundUnderWine, `exit code ${code}: ${missing.output}`)
  assert.match(missing.output, /no-such-tool/)
  assert.doesNotMatch(missing.output, /^ +at /m)
}

export async function lostLockEndsTool(folder: string): Promise<void> {
  await using member = startMember(folder, await freePorts(2))
  const flags = await clientFlagsOf(member)
  // It outlasts the wait for its end, but does not stay forever if the check fails.
  installTool(folder, 'work', 'console.log(process.env.ETCD_LOCK_KEY); setTimeout(() => {}, 120_000)')
  await using holder = synod(['lock', 'L', ...flags, '--', 'work'], { env: withPath(folder) })
  const [, lease = ''] = await holder.said(/^L\/(\w+)\n/m)

  await synod(['lease', 'revoke', lease, ...flags]).succeeded()

  // The tool shares the holder's output, so this waits for the tool as well.
  assert.notEqual((await holder.ended()).code, 0)
  assert.match(holder.output, /terminating the command/)
}

export async function printedCommandWorks(folder: string): Promise<void> {
  const directory = join(folder, "Ada's keys & 100%")
  const created = await synod([
    'certificates',
    'create',
    '--directory',
    directory,
    '--members',
    'a=localhost',
  ]).succeeded()
  const [, renew = ''] = /To renew: (.*)/.exec(created) ?? []

  const renewed = await paste(renew).succeeded()

  assert.ok(renewed.includes(`Signed by the CA in ${directory}`), renewed)
}

/** Starts a cluster of one member, on `port` and the next one. */
function startMember(folder: string, port: number, settings: readonly string[] = []): Program {
  const clients = ['--listen-client-urls', `http://127.0.0.1:${port}`]
  const peers = ['--initial-cluster', `default=http://127.0.0.1:${port + 1}`]
  const data = ['--data-dir', join(folder, 'data')]
  return synod(['start', ...data, ...clients, ...peers, ...settings], { env: withPath(folder) })
}

/** Waits until the member serves, and returns the flags that connect a command to it. */
async function clientFlagsOf(member: Program): Promise<string[]> {
  const [, url = ''] = await member.said(/serves clients on (http:[\d/.:]+)/)
  return ['--endpoints', url, ...patiently]
}
