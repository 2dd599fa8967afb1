import { describe, expect, it } from 'vitest'
import { addressIn, writeContact } from '../../../src/member/index.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A member's peer address is an HTTP or HTTPS URL with only a host and a port. No member can be added with another one.

function started(): TallyCluster {
  const cluster = new TallyCluster()
  cluster.startAll()
  cluster.puts(1, 3)
  return cluster
}

describe('an address', () => {
  it.each([
    'http://10.0.0.256:2380',
    'http://10.0.0:2380',
    'http://a..b:1',
    'http://a:99999',
    'http://a',
    'ftp://a:1',
    'http://a:1/x',
    'http://u@a:1',
    'a:1',
  ])('%s is invalid, and no member can be added with it', (url) => {
    expect(addressIn(url)).toBe(undefined)

    const cluster = started()
    const contact = writeContact({ peerUrls: [url] })
    expect(cluster.change('a', { type: 'addVoter', id: 'd', contact })).toMatchObject({ detail: { code: 'malformed' } })
  })

  it.each([
    { url: 'http://10.0.0.255:2380', host: '10.0.0.255', port: 2380, secure: false },
    { url: 'http://[::1]:1', host: '::1', port: 1, secure: false },
    { url: 'http://[fe80::1%eth0]:1', host: 'fe80::1%eth0', port: 1, secure: false },
    { url: 'http://etcd-0.etcd.default.svc:2380', host: 'etcd-0.etcd.default.svc', port: 2380, secure: false },
    { url: 'http://my_host:0', host: 'my_host', port: 0, secure: false },
    { url: 'https://my_host:0', host: 'my_host', port: 0, secure: true },
  ])('$url is valid', ({ url, ...address }) => expect(addressIn(url)).toEqual(address))
})
