import { execFile } from 'node:child_process'
import type { X509Certificate } from 'node:crypto'
import { copyFileSync, cpSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { connect } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { run, runCommandInProcess, synod, type Ended } from '../fixtures/processes.ts'
import { canUse } from '../../../../scripts/programs.ts'
import { clientFlags, grownNames, startCluster, type Cluster } from '../fixtures/tls/cluster-processes.ts'

// Goal: the documented commands create, use, grow and renew a TLS cluster, without a restart and without logging a
// secret. Method: one test, at the end of the file, takes a cluster of real processes through the phases below. `run`
// runs a `synod` command in a process of its own, and `synod` starts one in the background.
//
// The cluster starts with the members a, b and c, and `grownNames` also has d. `cluster.reload()` makes the members load
// their TLS files again. These folders are below `cluster.path`:
//
//     made/         the output of `synod certificates create`: the CA, and the files of each member and client
//     next/         the same for the second CA
//     certs/NAME/   the copies that a member uses
//     data/NAME/    a member's data directory

/** The value of every put, which must appear in no log. */
const secret = 'marker-4f1c9e'

/** The certificate that a port presents. */
async function certificateAt(port: number): Promise<X509Certificate> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false })
    socket.on('error', () => undefined)
    socket.on('secureConnect', () => {
      const certificate = socket.getPeerX509Certificate()
      socket.destroy()
      if (certificate === undefined) reject(new Error('it presented no certificate'))
      else resolve(certificate)
    })
  })
}

async function etcdctl(args: readonly string[]): Promise<{ readonly failed: boolean; readonly output: string }> {
  return new Promise((resolve) => {
    execFile('etcdctl', args, { env: { PATH: process.env['PATH'], ETCDCTL_API: '3' } }, (error, stdout, stderr) => {
      resolve({ failed: error !== null, output: stdout + stderr })
    })
  })
}

/** Writes the secret to a key, by default as the cluster's first client. Returns the exit code. */
async function put(cluster: Cluster, key: string, client = cluster.client): Promise<number | null> {
  return (await runCommandInProcess(['put', key, secret, `--endpoints=${cluster.endpoints}`, ...client])).code
}

async function expectClientsServed(cluster: Cluster): Promise<void> {
  const { endpoints, client, port } = cluster
  expect(await put(cluster, 'first')).toBe(0)

  // Repeat until each member has published its client URLs.
  const status = async (): Promise<Ended> =>
    runCommandInProcess(['status', '--cluster', `--endpoints=${endpoints}`, ...client])
  await expect.poll(status, { interval: 100 }).toMatchObject({ code: 0 })
  const { stdout } = await status()
  expect(stdout.match(/https:\/\/127.0.0.1/g)).toHaveLength(3)

  // etcd's client uses another language and another TLS library.
  if (canUse('etcdctl')) {
    const endpoint = `--endpoints=https://127.0.0.1:${port('a')}`
    expect(await etcdctl([endpoint, ...client, 'get', 'first'])).toEqual({
      failed: false,
      output: `first\n${secret}\n`,
    })

    // Without a client certificate, it is refused.
    const onlyCa = client.filter((flag) => flag.startsWith('--cacert'))
    const shortTimeouts = ['--command-timeout=1s', '--dial-timeout=1s']
    expect(await etcdctl([endpoint, ...onlyCa, ...shortTimeouts, 'get', 'first'])).toMatchObject({ failed: true })
  }
}

/** Adds the member d, and starts it with the command that `synod member add` prints. */
async function addFourthMember({ path, members, endpoints, client, port }: Cluster): Promise<void> {
  await runCommandInProcess(['certificates', 'create', `--directory=${path}/made`, '--members=d=127.0.0.1'])
  cpSync(`${path}/made/members/d`, `${path}/certs/d`, { recursive: true })
  const peer = `https://127.0.0.1:${port('d') + 1}`
  const added = await runCommandInProcess([
    'member',
    'add',
    'd',
    `--peer-urls=${peer}`,
    `--endpoints=${endpoints}`,
    ...client,
  ])
  const [, command = ''] = /npx synod (start .*)/.exec(added.stdout) ?? []
  expect(command).not.toContain('insecure')
  const flags = command.replaceAll("'", '').split(' ')

  // The command finds the certificates in its working directory. Those of another member are refused.
  const wrong = await run([...flags, `--data-dir=${path}/data/d`], { directory: `${path}/certs/c` })
  expect(wrong).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/belongs to member c, but --name is d/) as string,
  })

  const fourth = synod([...flags, `--data-dir=${path}/data/d`, '--log-level=debug'], { directory: `${path}/certs/d` })
  onTestFinished(() => fourth.kill())
  members.set('d', fourth)
  await fourth.said(/serves clients on/)
}

/** Copies renewed certificates over the old files, and checks that new connections get them. */
async function renewCertificates(cluster: Cluster): Promise<void> {
  const { path, port, reload } = cluster
  const before = await certificateAt(port('b'))

  await runCommandInProcess(['certificates', 'create', `--directory=${path}/made`, '--renew'])
  for (const name of grownNames) cpSync(`${path}/made/members/${name}`, `${path}/certs/${name}`, { recursive: true })
  await reload()

  expect((await certificateAt(port('b'))).serialNumber).not.toBe(before.serialNumber)
  expect(await put(cluster, 'renewed')).toBe(0)
}

/** Replaces the CA in three steps, after each of which the cluster must still accept a write. */
async function rotateCa(cluster: Cluster): Promise<void> {
  const { path, reload } = cluster

  // The folder `next` gets a new CA, with certificates for all members and for a client.
  const list = grownNames.map((name) => `${name}=127.0.0.1`).join(',')
  await runCommandInProcess(['certificates', 'create', `--directory=${path}/next`, `--members=${list}`])
  const nextClient = clientFlags(`${path}/next`)

  // 1. The members trust both CAs.
  const both = readFileSync(`${path}/made/ca.crt`, 'utf8') + readFileSync(`${path}/next/ca.crt`, 'utf8')
  for (const name of grownNames) writeFileSync(`${path}/certs/${name}/ca.crt`, both)
  await reload()
  expect(await put(cluster, 'both CAs are trusted')).toBe(0)

  // 2. They present certificates of the new CA.
  for (const name of grownNames) {
    for (const file of ['server.crt', 'server.key', 'peer.crt', 'peer.key'])
      copyFileSync(`${path}/next/members/${name}/${file}`, `${path}/certs/${name}/${file}`)
  }
  await reload()
  expect(await put(cluster, 'new certificates', nextClient)).toBe(0)

  // 3. They trust only the new CA.
  for (const name of grownNames) copyFileSync(`${path}/next/ca.crt`, `${path}/certs/${name}/ca.crt`)
  await reload()
  expect(await put(cluster, 'only the new CA is trusted', nextClient)).toBe(0)

  // A client that trusts the new CA, but still has its old --cert and --key, is refused.
  const withOldCertificate = clientFlags(`${path}/next`, `${path}/made`)
  expect(await put(cluster, 'old client certificate', withOldCertificate)).not.toBe(0)
}

test('three members over TLS: writes, a new member, renewal and CA rotation, with no secret in a log', async () => {
  const cluster = await startCluster()
  const { path, members } = cluster
  await expectClientsServed(cluster)

  // A member's data directory is private, and it has logged no warning (level 40) about a flag.
  expect(statSync(`${path}/data/a`).mode & 0o777).toBe(0o700)
  expect(members.get('a')?.stderr).not.toContain('"level":40,"msg":"--')

  await addFourthMember(cluster)
  await renewCertificates(cluster)
  await rotateCa(cluster)

  // Stop the members, and search their debug logs for secrets.
  members.get('a')?.signal('SIGTERM')
  expect((await members.get('a')?.ended())?.code).toBe(0)
  for (const [name, member] of members) {
    if (name !== 'a') member.signal('SIGTERM')
    await member.ended()
    expect(member.stderr).not.toContain(secret)
    expect(member.stderr).not.toContain('PRIVATE')
    // Level 20 is debug.
    expect(member.stderr).toContain('"level":20')
  }
})
