import { readFileSync } from 'node:fs'
import { afterEach, expect, test } from 'vitest'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'
import { readHandshakeAnswer } from '../../../test/fixtures/transport/exchanges.ts'
import {
  cleanUp,
  cluster,
  dial,
  greeting,
  start,
  type TransportNode,
} from '../../../test/fixtures/transport/transport-fixture.ts'
import { noWatermark } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import type { Greeting } from './handshake.ts'
import { ownRelease } from './releases.ts'

// Goal: a peer is refused if its greeting shows that it is older than 0.5.0, and only then. Method: a bare socket
// greets a transport with the fields that each release sends.

const hello = { cluster, from: 'x', to: 'a', diskId: 'disk-x', protocol: 'raft', contact: '' }
const withWatermark = { ...hello, lastSeen: noWatermark }
const withUrls = { ...withWatermark, peerUrls: ['http://x:1'] }

const contactOf = (release: string): string => writeContact({ features: [`release:${release}`] })

afterEach(cleanUp)

type Product = 'a standalone protocol' | 'the server' | 'replicate()'

async function startAs(product: Product, id = 'a', peers = {}): Promise<TransportNode> {
  const node = await start(id, peers, {}, { requiresPeerUrls: product === 'replicate()' })
  if (product !== 'a standalone protocol') Object.assign(node.recorder, { lastSeen: () => noWatermark })
  return node
}

async function greet({ port }: TransportNode, fields: Partial<Greeting>): Promise<unknown> {
  const socket = await dial(port)
  socket.write(greeting(fields))
  return (await readHandshakeAnswer(socket))?.answer
}

test.each<[Product, string, Partial<Greeting>]>([
  ['a standalone protocol', 'a process ID', { hello, process: undefined }],
  ['the server', 'a watermark', { hello }],
  ['the server', 'the metadata of 0.5.0', { hello: { ...withUrls, contact: contactOf('0.4.0') } }],
  ['replicate()', 'peer URLs', { hello: withWatermark }],
])('%s refuses a peer without %s, and logs the step to take once', async (product, _, fields) => {
  const node = await startAs(product)
  const message = expect.stringMatching(/member x runs a release of Synod before 0.5.0.*upgrade all members to 0.5.0/)

  const answers = [await greet(node, fields), await greet(node, fields)]

  const refused = { refusal: { code: 'version', message } }
  expect(answers).toEqual([refused, refused])
  expect(node.warnings).toEqual([message])
  expect(node.recorder.greetings).toEqual([])
})

test.each<[Product, Greeting['hello']]>([
  ['a standalone protocol', hello],
  ['the server', withWatermark],
  ['replicate()', withUrls],
])('%s accepts the shortest greeting of 0.5.0', async (product, fields) => {
  const contact = contactOf('0.5.0')

  expect(await greet(await startAs(product), { hello: { ...fields, contact } })).toEqual({ version: 3 })
})

test('a peer that states its release is accepted, whatever its stored metadata says', async () => {
  const fields = { hello: { ...withUrls, contact: contactOf('0.2.0') }, release: ownRelease }

  expect(await greet(await startAs('the server'), fields)).toEqual({ version: 3 })
})

test('a peer of this release states it, and is accepted without the other fields', async () => {
  const a = await startAs('replicate()')

  await startAs('a standalone protocol', 'b', { a: a.port })

  await eventually(() => expect(a.recorder.greetings).not.toEqual([]))
})

test('the stated release is the version of the package', () => {
  const manifest: unknown = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'))

  expect(manifest).toHaveProperty('version', ownRelease)
})
