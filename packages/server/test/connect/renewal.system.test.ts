import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { connect as connectTls } from 'node:tls'
import { connect, replicate, type ReplicateTls } from 'synod'
import { expect, onTestFinished, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import { TestAuthority } from '../fixtures/certificates.ts'
import { CertificateHolder, newFolder } from '../fixtures/connect/certificate-holder.ts'
import { machine, rejected } from '../fixtures/ledger.ts'
import { despiteSpawns, freePorts } from '../fixtures/ports.ts'

// Goal: renewed certificates take effect without a restart. Method: a real member and a client, each with the TLS files
// and the log of a `CertificateHolder`, whose `write` replaces the files. In a certificate's description, `members` are
// the member names in it, and `from` and `to` its validity in days from now.

/** Returns a new certificate with its key and its CA. */
function issue(authority: TestAuthority, wanted: Parameters<TestAuthority['issue']>[0]): ReplicateTls {
  const { certificate: cert, key } = authority.issue(wanted)
  return { cert, key, ca: authority.pem }
}

/** Returns the serial number of the certificate that the port presents. */
async function certificateAt(port: number, tls: ReplicateTls): Promise<string | undefined> {
  const socket = connectTls({ host: '127.0.0.1', port, ...tls })
  await once(socket, 'secureConnect')
  const certificate = socket.getPeerX509Certificate()
  socket.destroy()
  return certificate?.serialNumber
}

const longTimeout = { timeout: 30_000 }

test('a member and its client switch to renewed certificates', async () => {
  const authority = new TestAuthority()
  const memberCerts = new CertificateHolder(issue(authority, { members: ['a'], to: 2 }))
  const clientCerts = new CertificateHolder(issue(authority, { from: -3, to: -2 }))
  const peerPort = await freePorts(2)
  const clientPort = peerPort + 1
  const clients = { listen: `127.0.0.1:${clientPort}` }
  const options = { node: 'a', data: newFolder(), members: { a: `127.0.0.1:${peerPort}` }, machine, clients }
  // `despiteSpawns` retries the start if a port is briefly in use.
  await using member = await despiteSpawns(async () =>
    replicate({ ...options, create: today(), tlsFiles: memberCerts.files, log: memberCerts.log }),
  )
  await using client = connect<typeof machine>([clients.listen], {
    tlsFiles: clientCerts.files,
    log: clientCerts.log,
    ...longTimeout,
  })

  // The client's certificate has expired.
  await expect(client.commands.add('entry')).rejects.toMatchObject(rejected('denied'))

  // Replace the files of both, and wait until they have noticed.
  const renewed = issue(authority, { members: ['a'], to: 8 })
  memberCerts.write(renewed)
  clientCerts.write(issue(authority, {}))
  await expect.poll(memberCerts.logged, longTimeout).toContain('certificates reloaded')
  await expect.poll(clientCerts.logged, longTimeout).toContain('certificates reloaded')

  const { serialNumber, validTo } = new X509Certificate(renewed.cert)
  expect(await certificateAt(peerPort, renewed)).toBe(serialNumber)
  expect(await certificateAt(clientPort, renewed)).toBe(serialNumber)
  // The command now succeeds. It adds to the machine's list, and returns the new item's position.
  expect(await client.commands.add('entry')).toBe(0)
  expect(member.prometheusMetrics()).toContain(`certificate_expiry_timestamp_seconds ${Date.parse(validTo) / 1000}`)
})

test('a member keeps its certificates if the new ones are unusable, and logs why', async () => {
  const authority = new TestAuthority()
  const first = issue(authority, { members: ['a'] })
  const next = issue(authority, { members: ['a'] })
  const faultyByReason = {
    'must be valid and in PEM format': { ...next, cert: next.cert.slice(0, 200) },
    'key values mismatch': { ...next, key: first.key },
    'is not in PEM format': { ...next, ca: '' },
    'ends in the middle of a certificate': { ...next, ca: next.ca + next.ca.slice(0, 200) },
    'expired on': issue(authority, { members: ['a'], from: -3, to: -2 }),
    'was not issued to member a': issue(authority, { members: ['b'] }),
    'is not signed by a CA': { ...next, ca: new TestAuthority('another authority').pem },
  }

  // Start one member for each fault, so that the waits for a reload overlap.
  const cases = []
  for (const [reason, contents] of Object.entries(faultyByReason)) {
    const memberCerts = new CertificateHolder(first)
    const port = await freePorts(1)
    const options = { node: 'a', data: newFolder(), members: { a: `127.0.0.1:${port}` }, machine }
    const member = await despiteSpawns(async () =>
      replicate({ ...options, create: today(), tlsFiles: memberCerts.files, log: memberCerts.log }),
    )
    onTestFinished(async () => member.close())
    memberCerts.write(contents)
    cases.push({ reason, memberCerts, port })
  }

  for (const { reason, memberCerts, port } of cases) {
    await expect.poll(memberCerts.logged, longTimeout).toContain('the old ones stay in effect')
    expect(memberCerts.logged()).toContain(reason)
    expect(await certificateAt(port, first)).toBe(new X509Certificate(first.cert).serialNumber)
  }
})

test('a missing file or path is reported at the start', () => {
  const { files } = new CertificateHolder(issue(new TestAuthority(), {}))

  expect(() => connect(['localhost:1'], { tlsFiles: { ...files, keyFile: `${files.keyFile}.old` } })).toThrow(
    /^tlsFiles.keyFile cannot be read: ENOENT/,
  )
  // @ts-expect-error -- the CA is missing
  expect(() => connect(['localhost:1'], { tlsFiles: { ...files, caFile: undefined } })).toThrow(
    'tlsFiles.caFile must be a string',
  )
})
