import { X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { replicate, type ReplicateTls } from 'synod'
import { today } from 'synod/internal/runtime'
import { TestAuthority } from '../fixtures/certificates.ts'
import { freePorts } from '../fixtures/ports.ts'
import { temporaryFolder } from '../fixtures/processes.ts'

// Goal: `replicate` members connect over TLS with certificates from `synod certificates create`, and one that presents
// another member's certificate causes a warning. Method: a cluster of three, whose third member is the impostor.
// `peer-refusals.system.test.ts` checks that such a peer is refused.

const authority = new TestAuthority()

function certificateOf(member: string): ReplicateTls {
  const { certificate, key } = authority.issue({ members: [member] })
  return { cert: certificate, key, ca: authority.pem }
}

test('members connect over TLS, and warn of one that presents the certificate of another', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-replicate-'))
  const first = await freePorts(3)
  const members = { a: `127.0.0.1:${first}`, b: `127.0.0.1:${first + 1}`, c: `127.0.0.1:${first + 2}` }
  const warnings: string[] = []
  const nothing = (): void => undefined
  const log = { debug: nothing, info: nothing, warn: (text: string) => warnings.push(text), error: nothing }
  const machine = { initial: () => 0, apply: (sum: number, add: number) => sum + add }
  const start = async (node: string, certifiedAs = node): ReturnType<typeof replicate<number, number, number>> =>
    replicate({
      node,
      create: today(),
      data: join(folder, node),
      members,
      machine,
      tls: certificateOf(certifiedAs),
      log,
    })

  // Member c presents a certificate that was issued to x.
  const running = await Promise.all([start('a'), start('b'), start('c', 'x')])
  try {
    const [a, b, c] = running
    await expect.poll(() => warnings.join('\n')).toMatch(/certificate was issued to member x/)

    // Member c restarts with its own certificate, and a command that was proposed before that succeeds.
    const early = b.propose(1)
    await c.close()
    running[2] = await start('c')
    expect(await early).toBe(1)
    expect(await a.read()).toBe(1)
  } finally {
    await Promise.all(running.map(async (member) => member.close()))
    rmSync(folder, { recursive: true })
  }
})

// Member a starts with a certificate for the members in `names`, and must log the `expected` lines about it.
test.each([
  { names: [], daysLeft: 90, expected: [/names no member.*members\/a\/peer.crt/] },
  { names: ['b'], daysLeft: -1, expected: [/names member b/, /expired at/] },
  { names: ['a'], daysLeft: 5, expected: [/expires at/] },
  { names: ['a'], daysLeft: 90, expected: [] },
])(
  'a member checks its own certificate, for $names with $daysLeft days left',
  async ({ names, daysLeft, expected }) => {
    using folder = temporaryFolder()
    // The certificate is valid `from` two days ago `to` `daysLeft` days from now.
    const { certificate: cert, key } = authority.issue({ members: names, from: -2, to: daysLeft })
    const lines: string[] = []
    const record = (text: string): number => lines.push(text)

    await using member = await replicate({
      create: today(),
      node: 'a',
      data: folder.path,
      members: { a: `127.0.0.1:${await freePorts(1)}` },
      machine: { initial: () => 0, apply: () => 0 },
      tls: { cert, key, ca: authority.pem },
      log: { debug: record, info: record, warn: record, error: record },
    })

    expect(lines.filter((line) => line.startsWith('tls.'))).toEqual(expected.map((text) => expect.stringMatching(text)))
    const expiry = Date.parse(new X509Certificate(cert).validTo) / 1000
    expect(member.prometheusMetrics()).toContain(`certificate_expiry_timestamp_seconds ${expiry}\n`)
  },
)
