import { expect, test } from 'vitest'
import { loneMember } from '../../replicate/setup/lone-member.ts'
import { checkHttp } from './http-options.ts'

const token = 'a-token-for-the-clients-0123456789'
const secret = 'the-secret-of-the-members-0123456789'
const member = { members: { a: '127.0.0.1:7001' }, secret }
const exposed = { listen: '0.0.0.0:8080' }
const local = { listen: '127.0.0.1:8080' }

test.for([
  [{}, 'http.listen'],
  [{ listen: '8080' }, 'http.listen: 8080 is not host:port'],
  [{ listen: '127.0.0.1:7001' }, 'a port of its own'],
  [exposed, 'needs `http.token`'],
  [{ ...exposed, insecure: true }, 'needs `http.token`'],
  [{ ...exposed, token }, 'plain text'],
  [{ ...local, token: undefined }, 'http.token is undefined'],
  [{ ...local, readOnlyToken: '' }, 'http.readOnlyToken is empty'],
  [{ ...local, token: 'short' }, 'fewer than 32 characters'],
  [{ ...local, token: `${token}é` }, 'printable ASCII'],
  [{ ...local, token: secret }, 'must differ from `secret`'],
  [{ ...local, token, readOnlyToken: [token] }, 'must differ from `http.token`'],
  [{ ...local, migrationToken: undefined }, 'http.migrationToken is undefined'],
  [{ ...local, token, migrationToken: token }, 'http.migrationToken must differ from `http.token`'],
  [{ ...local, readOnlyToken: token, migrationToken: token }, 'must differ from `http.readOnlyToken`'],
  [{ ...local, metricsToken: token }, 'http.metricsToken needs `http.token`'],
  [{ ...local, readOnlyToken: token, metricsToken: token }, 'http.metricsToken must differ from `http.readOnlyToken`'],
  [{ ...local, tlsFiles: { certFile: 'a.crt' } }, 'http.tlsFiles.keyFile'],
  [{ ...local, cors: ['https://a.example'] }, 'http.cors needs `http.token`'],
  [{ ...local, token, cors: 'https://a.example' }, 'must be an array'],
  [{ ...local, token, cors: ['*'] }, 'not an origin'],
  [{ ...local, token, cors: ['null'] }, 'not an origin'],
  [{ ...local, token, cors: ['https://*.example'] }, 'not an origin'],
  [{ ...local, token, cors: ['https://a.example/studio'] }, 'not an origin'],
  [{ ...local, jwtKey: 'key' }, 'JWTs are not supported'],
] as const)('%j is refused', ([http, message]) => {
  expect(() => checkHttp(http as never, member)).toThrow(message)
})

test.for([
  { ...exposed, token, insecure: true },
  { ...exposed, migrationToken: token, insecure: true },
  { ...exposed, readOnlyToken: token, tlsFiles: { certFile: 'a.crt', keyFile: 'a.key' } },
])('%j is accepted', (http) => {
  expect(checkHttp(http, member).listen).toEqual({ host: '0.0.0.0', port: 8080 })
})

const withPeers = { members: member.members }
const withClients = { ...loneMember, clients: { listen: '127.0.0.1:7011' } }

test.for([
  [{ token }, withPeers, 'members needs `secret`'],
  [{ token }, { ...withPeers, insecure: true }, 'members needs `secret`'],
  [{ token }, withClients, 'clients needs `secret`'],
  [{ readOnlyToken: token }, withClients, 'clients needs `secret`'],
  [{ migrationToken: token }, withClients, 'clients needs `secret`'],
] as const)('with %j, the open port of %j is refused', ([tokens, options, message]) => {
  expect(() => checkHttp({ ...local, ...tokens }, options)).toThrow(message)
})

test.for([
  [{}, withPeers],
  [{}, withClients],
  [{ token }, loneMember],
  [{ token }, { ...withClients, secret }],
  [{ token }, { ...withPeers, tls: {} }],
  [{ token }, { ...withPeers, tlsFiles: {} }],
] as const)('with %j, the ports of %j are accepted', ([tokens, options]) => {
  expect(() => checkHttp({ ...local, ...tokens }, options)).not.toThrow()
})
