import { expect, test } from 'vitest'
import { writeContact } from '../../member/index.ts'
import { peerOf } from './peer.ts'

test('a peer is logged by its published name, or else by the name that is configured for its address', () => {
  const given = { a: ['http://10.0.0.1:2380'], b: ['http://10.0.0.2:2380'] }
  const nameOf = (name: string, url: string): string | undefined =>
    peerOf('00000000000000b2', writeContact({ name, peerUrls: [url] }), given)?.name

  expect(nameOf('renamed', 'http://10.0.0.2:2380')).toBe('renamed')
  expect(nameOf('', 'http://10.0.0.2:2380')).toBe('b')
  expect(nameOf('', 'http://10.0.0.3:2380')).toBe('00000000000000b2')
})
