import { describe, expect, test } from 'vitest'
import { configFromCommand, member } from '../../../test/fixtures/membership/added-member-config.ts'

// Goal: the command that `member add` prints gives the new member a client port that is free on its host. On a host
// of its own, the member gets the client port that all others have, or else the default, 2379. On a shared host, it
// gets the first port after its peer port that no member uses.
//
// `member(id, name, peerUrls, clientUrls)` is an entry of the member list. `configFromCommand(name, peerUrl, members)`
// builds the command for a new member beside them, and resolves its flags as `start` does.

describe('the choice of a client port', () => {
  test('picks an unused client port when all members share a machine', () => {
    const config = configFromCommand('m4', 'http://127.0.0.1:2378', [
      member(1n, 'm1', ['http://127.0.0.1:2380'], ['http://127.0.0.1:2379']),
      member(2n, 'm2', ['http://localhost:2382'], ['http://localhost:2381']),
    ])

    // The search starts at the peer port, 2378, and the ports up to 2382 are taken.
    expect(config.clientAddresses).toMatchObject([{ host: '127.0.0.1', port: 2383 }])
    expect(config.state).toBe('existing')
    expect(config.warnings).toEqual([])
  })

  // `otherPorts` are the client ports of the members at 10.0.0.1 and 10.0.0.2.
  test.each([
    { what: 'the port that all others have', peerUrl: 'http://10.0.0.4:2380', otherPorts: [4001, 4001], port: 4001 },
    { what: 'the default if others disagree', peerUrl: 'http://10.0.0.4:2380', otherPorts: [4001, 4002], port: 2379 },
    { what: 'a port other than its peer port', peerUrl: 'http://10.0.0.4:4001', otherPorts: [4001, 4001], port: 4002 },
    { what: 'the next port on a shared host', peerUrl: 'http://10.0.0.1:2390', otherPorts: [2379, 2379], port: 2391 },
    { what: '1024 after the highest port', peerUrl: 'http://10.0.0.1:65535', otherPorts: [2379, 2379], port: 1024 },
  ])('picks $what', ({ peerUrl, otherPorts, port }) => {
    const members = otherPorts.map((clientPort, i) =>
      member(BigInt(i + 1), `m${i + 1}`, [`http://10.0.0.${i + 1}:2380`], [`http://10.0.0.${i + 1}:${clientPort}`]),
    )

    expect(configFromCommand('m4', peerUrl, members).clientAddresses).toMatchObject([{ port }])
  })
})
