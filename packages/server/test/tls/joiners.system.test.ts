import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { defaultProofOfWorkOptions, ProofOfWork, proofOfWorkCodec } from 'synod/proof-of-work'
import { runParticipant, type MemberTls, type RunningParticipant } from 'synod/runtime'
import { createCertificates } from '../../src/tls/certificates/create.ts'
import { freePorts } from '../fixtures/ports.ts'
import { temporaryFolder } from '../fixtures/processes.ts'

// Goal: with TLS, a node joins a proof-of-work chain only with a certificate for its own name from the members' CA.
// Method: the member a and several joiners in this process, with certificates from `synod certificates create`.

const longTimeout = { timeout: 60_000 }

/** Creates a CA and a certificate for each name. Returns a function that reads a node's files. */
function certificatesIn(directory: string, names: readonly string[]): (name: string) => MemberTls {
  const members = new Map(names.map((name) => [name, ['127.0.0.1']]))
  const { folder } = createCertificates({ directory, members, clients: [], days: 1, authorityDays: 2, renew: false })

  return (name) => {
    const read = (file: string): string => readFileSync(join(folder.place('members', name), file), 'utf8')
    return { cert: read('peer.crt'), key: read('peer.key'), ca: read('ca.crt') }
  }
}

test('only a node with a certificate for its name joins', async () => {
  using folder = temporaryFolder()
  const trusted = certificatesIn(join(folder.path, 'own'), ['a', 'e', 'spare'])
  const foreign = certificatesIn(join(folder.path, 'foreign'), ['g'])
  const firstPort = await freePorts(5)
  const running: RunningParticipant<ProofOfWork>[] = []
  const warnings = new Map<string, string>()
  const ignore = (): void => undefined

  /** Starts a node that mines nothing, because only its connections matter. Every node except `a` asks to join. */
  async function start(node: string, tls?: MemberTls): Promise<RunningParticipant<ProofOfWork>> {
    const address = `127.0.0.1:${firstPort + running.length}`
    const warn = (text: string): void => void warnings.set(node, `${warnings.get(node) ?? ''}\n${text}`)
    const participant = await runParticipant({
      node,
      data: join(folder.path, node),
      group: 'test',
      members: { a: `127.0.0.1:${firstPort}` },
      ...(node === 'a' ? {} : { join: { address } }),
      ...(tls === undefined ? {} : { tls }),
      // The protocol needs `verify` to check signatures, but nothing is signed in this test.
      make: (env, nodes) =>
        new ProofOfWork(Object.assign(env, { verify: () => false }), nodes, defaultProofOfWorkOptions),
      codec: proofOfWorkCodec,
      hashRate: 0,
      segmentBytes: 64 * 1024,
      log: { debug: ignore, info: ignore, warn, error: ignore },
    })
    running.push(participant)
    return participant
  }

  try {
    const member = await start('a', trusted('a'))
    await start('e', trusted('e'))
    await start('f', trusted('spare')) // A certificate for another name.
    await start('g', { ...foreign('g'), ca: trusted('a').ca }) // A certificate from another CA.
    await start('h') // No certificate.

    await expect.poll(() => warnings.get('f'), longTimeout).toContain('issued to member spare, but it claims to be f')
    await expect.poll(() => warnings.has('g') && warnings.has('h'), longTimeout).toBe(true)
    await expect.poll(() => member.call(({ nodes }) => nodes), longTimeout).toEqual(['a', 'e'])
  } finally {
    await Promise.all(running.map(async (participant) => participant.close()))
  }
})
