import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Running, temporaryFolder } from '../fixtures/processes.ts'
import { RealCluster } from '../fixtures/real-cluster.ts'
import { RealNode } from '../fixtures/real-node.ts'
import { etcdctl } from '../conformance/replay-commands.ts'

// Goal: every etcdctl command works. Method: the installed program, against three members. Its own help lists the
// commands. The exact responses are compared with etcd's elsewhere, in ../conformance.

/** These commands contact no server, or Synod refuses them, as docs/build/etcd-compatibility.md says. */
const untestedCommands = /^(completion|help|version|migrate|options|snapshot (restore|status)|downgrade|diagnosis)/

/** Runs etcdctl, and notes what it ran. */
class Operator {
  readonly lines: string[] = []
  endpoint: string
  flags: readonly string[] = []

  constructor(endpoint: string) {
    this.endpoint = endpoint
  }

  start(line: string, stdin = ''): Running {
    this.lines.push(line)
    const args = [`--endpoints=${this.endpoint}`, ...this.flags, ...line.split(' ')]
    const running = new Running(etcdctl ?? 'etcdctl', args, { stdin })
    onTestFinished(async () => running.kill())
    return running
  }

  /** Runs a command to its end, and returns its output. Throws unless it succeeds and prints what is expected. */
  async run(line: string, expected: RegExp, stdin = ''): Promise<string> {
    const { code, stdout, stderr } = await this.start(line, stdin).ended()
    if (code !== 0 || !expected.test(stdout + stderr))
      throw new Error(`etcdctl ${line} ended with ${code}, and should say ${expected}:\n${stdout}${stderr}`)

    return stdout
  }

  /** For a command that does not end by itself. */
  async runUntil(line: string, expected: RegExp): Promise<void> {
    const running = this.start(line)
    await running.said(expected)
    await running.kill()
  }
}

async function useKeys(operator: Operator): Promise<void> {
  await operator.run('put a 1', /OK/)
  await operator.run('txn', /SUCCESS/, 'value("a") = "1"\n\nput b 2\n\n\n')
  await operator.run('get b', /b\n2/)
  await operator.run('del b', /1/)
  await operator.runUntil('watch b --rev=1', /PUT\nb\n2\nDELETE/)
  await operator.run('compaction 3', /compacted revision 3/)

  const [, lease] = (await operator.run('lease grant 60', /granted/)).split(' ')
  await operator.run(`lease keep-alive --once ${lease}`, /TTL\(60\)/)
  await operator.run(`lease timetolive ${lease}`, /remaining/)
  await operator.run('lease list', /found 1 leases/)
  await operator.run(`lease revoke ${lease}`, /revoked/)

  await operator.run('lock job echo held', /held/)
  await operator.runUntil('elect chief me', /\nme\n/)
}

async function mirror(operator: Operator): Promise<void> {
  const other = await new RealNode().start()
  onTestFinished(async () => other.stop())
  const mirrorOperator = new Operator(other.url)
  const copied = async (): Promise<string> => mirrorOperator.run('get mirrored/ --prefix --print-value-only', /.*/)

  await operator.run('put mirrored/1 before', /OK/)
  const mirroring = operator.start(`make-mirror --prefix=mirrored/ ${other.url}`)
  await expect.poll(copied).toBe('before\n')

  await operator.run('put mirrored/2 meanwhile', /OK/)
  await expect.poll(copied).toBe('before\nmeanwhile\n')
  await mirroring.kill()
}

async function maintain(operator: Operator): Promise<void> {
  using folder = temporaryFolder()
  await operator.run('endpoint health --cluster', /(is healthy[^]*){3}/)
  await operator.run('endpoint status --cluster', /true/)
  await operator.run('endpoint hashkv', /, \d+/)

  await operator.run('alarm list', /^$/)
  await operator.run('alarm disarm', /^$/)
  await operator.run('defrag', /Finished defragmenting/)

  await operator.run(`snapshot save ${join(folder.path, 'saved.db')}`, /Snapshot saved/)
  expect(existsSync(join(folder.path, 'saved.db'))).toBe(true)

  await operator.run('check datascale --load=s', /PASS/)
  // It takes a minute, and its verdict depends on the machine's speed. The first second shows that it works.
  await operator.runUntil('check perf', /\b[1-9] \/ 60/)
}

async function changeMembers(operator: Operator, cluster: RealCluster): Promise<void> {
  const added = await cluster.plan()
  await operator.run(`member add ${added.name} --learner --peer-urls=${added.peerUrl}`, /added to cluster/)
  await cluster.join(added)

  const id = added.id.toString(16)
  await cluster.until(async () => (await operator.start(`member promote ${id}`).ended()).code === 0)
  // A new member may publish its name only after it has been promoted. Until then, it is listed as unstarted.
  await cluster.until(async () => !(await operator.run('member list', /started/)).includes('unstarted'))
  await operator.run('member list', /(started, m\d.*false\n[^]*){4}/)

  await operator.run(`member update ${id} --peer-urls=${added.peerUrl}`, /updated/)
  await cluster.until(async () => (await operator.start(`member remove ${id}`).ended()).code === 0)

  // The members are numbered from 1 to 3.
  const leader = await cluster.leader()
  const next = cluster.member((leader % 3) + 1).id.toString(16)
  operator.endpoint = cluster.member(leader).url
  await operator.run(`move-leader ${next}`, /Leadership transferred/)
}

async function manageUsers(operator: Operator): Promise<void> {
  await operator.run('user add root:secret', /created/)
  await operator.run('user grant-role root root', /granted/)
  await operator.run('auth enable', /Enabled/)

  operator.flags = ['--user=root:secret']
  // Only later versions of etcdctl have this command. The others print their usage.
  await operator.run('auth status', /Status: true|USAGE/)

  await operator.run('user add alice:old', /created/)
  await operator.run('user passwd alice --interactive=false', /updated/, 'new\n')
  await operator.run('role add reader', /created/)
  await operator.run('role grant-permission reader read a', /updated/)
  await operator.run('user grant-role alice reader', /granted/)

  operator.flags = ['--user=alice:new']
  await operator.run('get a', /a\n1/)

  operator.flags = ['--user=root:secret']
  await operator.run('user get alice', /Roles: reader/)
  await operator.run('user list', /alice\nroot/)
  await operator.run('role get reader', /KV Read:\s+a/)
  await operator.run('role list', /reader/)

  await operator.run('role revoke-permission reader a', /revoked/)
  await operator.run('user revoke-role alice reader', /revoked/)
  await operator.run('role delete reader', /deleted/)
  await operator.run('user delete alice', /deleted/)
  await operator.run('auth disable', /Disabled/)
}

test('every etcdctl command that contacts a server', async () => {
  const cluster = await new RealCluster({ bcryptCost: 4 }).start(3)
  onTestFinished(async () => cluster.stop())
  const operator = new Operator(cluster.member(1).url)
  const help = await operator.run('--help', /COMMANDS/)

  await useKeys(operator)
  await mirror(operator)
  await maintain(operator)
  await changeMembers(operator, cluster)
  await manageUsers(operator)

  // Every command that the help lists has been run.
  const listed = /COMMANDS:\n([^]*?)\n\n/.exec(help)?.[1]?.split('\n') ?? []
  const commands = listed.map((line) => line.trim().split('\t')[0] ?? '').filter((name) => !untestedCommands.test(name))
  expect(commands.length).toBeGreaterThan(40)
  expect(commands.filter((name) => !operator.lines.some((line) => line.startsWith(name)))).toEqual([])
})
