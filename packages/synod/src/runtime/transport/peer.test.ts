import { expect, test } from 'vitest'
import { writeContact } from '../../member/index.ts'
import { peerOf } from './peer.ts'

test('a peer is logged by its published name, or else by the name that is configured for its address', () => {
  const id = '00000000000000b2'
  const configuredUrls = { a: ['http://10.0.0.1:2380'], b: ['http://10.0.0.2:2380'] }
  const nameOf = (publishedName: string, url: string): string | undefined =>
    peerOf(id, writeContact({ name: publishedName, peerUrls: [url] }), configuredUrls)?.name
  const unpublished = ''

  expect(nameOf('renamed', 'http://10.0.0.2:2380')).toBe('renamed')
  expect(nameOf(unpublished, 'http://10.0.0.2:2380')).toBe('b')

  // With neither, its ID is used.
  expect(nameOf(unpublished, 'http://10.0.0.3:2380')).toBe(id)
})
