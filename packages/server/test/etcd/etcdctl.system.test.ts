import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Etcdctl } from '../fixtures/etcd/etcdctl.ts'
import { temporaryFolder } from '../fixtures/processes.ts'
import { RealCluster } from '../fixtures/real-cluster.ts'
import { RealNode } from '../fixtures/real-node.ts'

// @module-tag slow
// Its quicker twin is clients.system.test.ts.

// Goal: every etcdctl command works. Method: the installed program, against three members. Its own help lists the
// commands. `cli.run(line, pattern, stdin)` throws unless the command succeeds with matching output, and `runUntil`
// stops a command once its output matches. The exact responses are compared with etcd's in ../conformance.

/** These commands contact no server, or Synod refuses them, as docs/build/etcd-compatibility.md says. */
const untestedCommands = /^(completion|help|version|migrate|options|snapshot (restore|status)|downgrade|diagnosis)/

async function useKeys(cli: Etcdctl): Promise<void> {
  await cli.run('put a 1', /OK/)
  await cli.run('txn', /SUCCESS/, 'value("a") = "1"\n\nput b 2\n\n\n')
  await cli.run('get b', /b\n2/)
  await cli.run('del b', /1/)
  await cli.runUntil('watch b --rev=1', /PUT\nb\n2\nDELETE/)
  await cli.run('compaction 3', /compacted revision 3/)

  // The output is "lease ID granted with …".
  const [, lease] = (await cli.run('lease grant 60', /granted/)).split(' ')
  await cli.run(`lease keep-alive --once ${lease}`, /TTL\(60\)/)
  await cli.run(`lease timetolive ${lease}`, /remaining/)
  await cli.run('lease list', /found 1 leases/)
  await cli.run(`lease revoke ${lease}`, /revoked/)

  await cli.run('lock job echo held', /held/)
  await cli.runUntil('elect chief me', /\nme\n/)
}

async function mirror(cli: Etcdctl, other: RealNode): Promise<void> {
  const atDestination = new Etcdctl(other.url)
  const copied = async (): Promise<string> => atDestination.run('get mirrored/ --prefix --print-value-only', /.*/)

  await cli.run('put mirrored/1 before', /OK/)
  const mirroring = cli.start(`make-mirror --prefix=mirrored/ ${other.url}`)
  await expect.poll(copied).toBe('before\n')

  await cli.run('put mirrored/2 meanwhile', /OK/)
  await expect.poll(copied).toBe('before\nmeanwhile\n')
  await mirroring.kill()
}

async function maintain(cli: Etcdctl): Promise<void> {
  using folder = temporaryFolder()
  const threeHealthyMembers = /(is healthy[^]*){3}/
  await cli.run('endpoint health --cluster', threeHealthyMembers)
  await cli.run('endpoint status --cluster', /true/)
  await cli.run('endpoint hashkv', /, \d+/)

  await cli.run('alarm list', /^$/)
  await cli.run('alarm disarm', /^$/)
  await cli.run('defrag', /Finished defragmenting/)

  await cli.run(`snapshot save ${join(folder.path, 'saved.db')}`, /Snapshot saved/)
  expect(existsSync(join(folder.path, 'saved.db'))).toBe(true)
}

/** These commands make thousands of writes, which cost a single member much less than a cluster. */
async function checkUnderLoad(cli: Etcdctl, single: RealNode): Promise<void> {
  const clusterEndpoint = cli.endpoint
  cli.endpoint = single.url

  await cli.run('check datascale --load=s', /PASS/)
  // It takes a minute, and its verdict depends on the machine's speed. The first second shows that it works.
  await cli.runUntil('check perf', /\b[1-9] \/ 60/)

  cli.endpoint = clusterEndpoint
}

async function changeMembers(cli: Etcdctl, cluster: RealCluster): Promise<void> {
  const added = await cluster.plan()
  await cli.run(`member add ${added.name} --learner --peer-urls=${added.peerUrl}`, /added to cluster/)
  await cluster.join(added)

  const id = added.id.toString(16)
  await cluster.until(async () => cli.succeeds(`member promote ${id}`))
  // A new member may publish its name only after it has been promoted. Until then, it is listed as unstarted.
  await cluster.until(async () => !(await cli.run('member list', /started/)).includes('unstarted'))
  // A member's line ends with whether it is a learner.
  const fourStartedVoters = /(started, m\d.*false\n[^]*){4}/
  await cli.run('member list', fourStartedVoters)

  await cli.run(`member update ${id} --peer-urls=${added.peerUrl}`, /updated/)
  await cluster.until(async () => cli.succeeds(`member remove ${id}`))

  // The members are numbered from 1 to 3.
  const leader = await cluster.leader()
  const next = cluster.member((leader % 3) + 1).id.toString(16)
  cli.endpoint = cluster.member(leader).url
  await cli.run(`move-leader ${next}`, /Leadership transferred/)
}

async function manageUsers(cli: Etcdctl): Promise<void> {
  await cli.run('user add root:secret', /created/)
  await cli.run('user grant-role root root', /granted/)
  await cli.run('auth enable', /Enabled/)

  cli.flags = ['--user=root:secret']
  // Only later versions of etcdctl have this command. The others print their usage.
  await cli.run('auth status', /Status: true|USAGE/)

  await cli.run('user add alice:old', /created/)
  await cli.run('user passwd alice --interactive=false', /updated/, 'new\n')
  await cli.run('role add reader', /created/)
  await cli.run('role grant-permission reader read a', /updated/)
  await cli.run('user grant-role alice reader', /granted/)

  cli.flags = ['--user=alice:new']
  await cli.run('get a', /a\n1/)

  cli.flags = ['--user=root:secret']
  await cli.run('user get alice', /Roles: reader/)
  await cli.run('user list', /alice\nroot/)
  await cli.run('role get reader', /KV Read:\s+a/)
  await cli.run('role list', /reader/)

  await cli.run('role revoke-permission reader a', /revoked/)
  await cli.run('user revoke-role alice reader', /revoked/)
  await cli.run('role delete reader', /deleted/)
  await cli.run('user delete alice', /deleted/)
  await cli.run('auth disable', /Disabled/)
}

/** The names in the section COMMANDS of etcdctl's help. Each line has a name, a tab and a description. */
function commandsIn(help: string): string[] {
  const lines = /COMMANDS:\n([^]*?)\n\n/.exec(help)?.[1]?.split('\n') ?? []
  return lines.map((line) => line.trim().replace(/\t.*/, ''))
}

test('every etcdctl command that contacts a server', async () => {
  const cluster = await new RealCluster({ bcryptCost: 4 }).start(3)
  onTestFinished(async () => cluster.stop())
  const single = await new RealNode().start()
  onTestFinished(async () => single.stop())
  const cli = new Etcdctl(cluster.member(1).url)
  const help = await cli.run('--help', /COMMANDS/)

  await useKeys(cli)
  await mirror(cli, single)
  await maintain(cli)
  await checkUnderLoad(cli, single)
  await changeMembers(cli, cluster)
  await manageUsers(cli)

  // Every command that the help lists has been run.
  const commands = commandsIn(help).filter((name) => !untestedCommands.test(name))
  const notRun = commands.filter((name) => !cli.lines.some((line) => line.startsWith(name)))
  expect(commands.length).toBeGreaterThan(40)
  expect(notRun).toEqual([])
})
