import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { TestAuthority, writePair } from '../../../test/fixtures/certificates.ts'
import { bundle, ca, Certificate } from '../../../test/fixtures/company-pki.ts'
import { folderWith } from '../../../test/fixtures/etcd-files.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { runHere } from '../../../test/fixtures/processes.ts'
import { RealNode } from '../../../test/fixtures/real-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { checkCertificates, checkKey } from './certificates.ts'
import { clusterFindings } from './cluster.ts'
import type { Answer } from './cluster.ts'
import { spaceFinding, syncFinding } from './disk.ts'
import type { Finding } from './finding.ts'

// Goal: each problem is reported in one line with advice, and nothing is changed. Method: the command on the test's own
// directories, ports and members; the checks on given values.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `startedNode` gives a server
// with the real API, but with a fake replica in place of a cluster. A low `bcryptCost` makes logins fast.

/** A certificate for the host synod-a, made for these tests. It is valid from 2026-11-30 to 2027-02-28. */
const certificate = `-----BEGIN CERTIFICATE-----
MIIBhzCCAS2gAwIBAgIUfIPhPFFgYxzqqrWme7hFReBENdUwCgYIKoZIzj0EAwIw
DDEKMAgGA1UEAwwBYTAeFw0yNjExMzAwNzMzMTZaFw0yNzAyMjgwNzMzMTZaMAwx
CjAIBgNVBAMMAWEwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARO3Sf2G3swP/qZ
BGYDaLNSUBDgmH85rlYLg7CoheVlxz4IOqGXnvoeYgp8PtchsCZv/13UcHOzvSg/
LknwQxSNo20wazAdBgNVHQ4EFgQUWoIGPWCt9NR7UbBt6IYZ2aBS+SowHwYDVR0j
BBgwFoAUWoIGPWCt9NR7UbBt6IYZ2aBS+SowDwYDVR0TAQH/BAUwAwEB/zAYBgNV
HREEETAPggdzeW5vZC1hhwQKAAABMAoGCCqGSM49BAMCA0gAMEUCIAt1Bzu1P6H9
lZMfayIsQicRvBOw821OO3byBpphwqNFAiEAss59gCTvEd/3iOrygXSMXOUumt5+
o5B4Xq3gvPas9Yw=
-----END CERTIFICATE-----`

/** Uses a RAM disk if there is one, because disk speed is not under test. */
function folder(): string {
  const path = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'synod-doctor-'))
  onTestFinished(() => rmSync(path, { recursive: true }))
  return path
}

async function runDoctor(args: string[]): Promise<{ code: number | null; checks: Finding[] }> {
  const { code, stdout } = await runHere(['doctor', '--json', ...args])
  return { code, checks: (JSON.parse(stdout) as { checks: Finding[] }).checks }
}

/** Returns the first finding whose check begins with `check`. */
function findingFor(checks: readonly Finding[], check: string): Finding {
  const match = checks.find((finding) => finding.check.startsWith(check))
  if (match === undefined) throw new Error(`${check} is not among ${checks.map((finding) => finding.check).join(', ')}`)
  return match
}

describe('this machine', () => {
  test.each([
    ['leaf', ['its certificate was revoked']],
    ['intermediate', ['a CA of its certificate was revoked']],
    ['sibling', []],
  ] as const)('the peer certificate is checked against a list that revokes the %s', async (revoked, reasons) => {
    const root = ca()
    const intermediate = ca(root)
    const leaf = new Certificate({ names: ['127.0.0.1'], purposes: ['server', 'client'] }, intermediate)
    const crl = { leaf, intermediate, sibling: ca(root) }[revoked].revocation()
    const files = { cert: bundle([leaf, intermediate]), key: leaf.key, 'trusted-ca': root.pem, crl }
    const directory = folderWith(files)
    const port = await freePorts(2)
    chmodSync(join(directory, 'key'), 0o600)

    const { checks } = await runDoctor([
      `--data-dir=${folder()}`,
      `--listen-client-urls=http://127.0.0.1:${port}`,
      `--initial-advertise-peer-urls=https://127.0.0.1:${port + 1}`,
      ...Object.keys(files).map((name) => `--peer-${name}-file=${join(directory, name)}`),
    ])

    // Whether the test machine's disk passes is not under test.
    const problems = checks.filter(({ check, status }) => status === 'problem' && !check.startsWith('disk'))
    expect(problems).toMatchObject(reasons.map((reason) => ({ found: expect.stringContaining(`because ${reason}`) })))
  })

  test('a missing directory is fine, and is not created', async () => {
    const directory = join(folder(), 'data')
    const port = await freePorts(2)

    const { code, checks } = await runDoctor([
      `--data-dir=${directory}`,
      `--listen-client-urls=http://127.0.0.1:${port}`,
      `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
    ])

    expect(findingFor(checks, 'directory')).toMatchObject({
      status: 'ok',
      found: expect.stringContaining('does not exist'),
    })
    expect(findingFor(checks, `port ${port}`).status).toBe('ok')
    expect(findingFor(checks, 'memory').found).toMatch(/for [\d,]+ small keys .*: the limit is /)
    expect(() => statSync(directory)).toThrow('ENOENT')
    // The test machine may have other problems, such as a slow disk.
    expect(code).toBe(checks.some(({ status }) => status === 'problem') ? 1 : 0)
  })

  test('a directory that others can access causes a warning, with the command that fixes it', async () => {
    const directory = folder()
    const open = join(directory, 'open')
    mkdirSync(open, { mode: 0o755 })

    const { checks } = await runDoctor([`--data-dir=${open}`])

    expect(findingFor(checks, 'directory')).toMatchObject({ status: 'warning', advice: `chmod 0700 ${open}` })
  })

  test('a damaged identity is a problem', async () => {
    const directory = folder()
    writeFileSync(join(directory, 'identity'), 'SYNODDIR and then nothing that could be read')

    const { code, checks } = await runDoctor([`--data-dir=${directory}`])

    expect(findingFor(checks, 'identity')).toMatchObject({
      status: 'problem',
      found: expect.stringContaining('identity'),
    })
    expect(code).toBe(1)
  })

  test('a port in use is a problem, and its owner is named', async () => {
    const port = await freePorts(1)
    const server = createServer()
    await new Promise<void>((resolve) => void server.listen(port, '127.0.0.1', resolve))
    onTestFinished(() => void server.close())

    const { checks } = await runDoctor([`--data-dir=${folder()}`, `--listen-client-urls=http://127.0.0.1:${port}`])

    const { status, found: text } = findingFor(checks, `port ${port}`)
    expect(status).toBe('problem')
    if (process.platform === 'linux') expect(text).toContain(`process ${process.pid}`)
  })

  test('invalid settings are reported first', async () => {
    const { code, checks } = await runDoctor(['--heartbeat-interval=900', '--data-dir=/nowhere'])

    expect(checks).toMatchObject([
      { check: 'settings', status: 'problem', found: expect.stringContaining('--election-timeout') },
    ])
    expect(code).toBe(1)
  })

  test('certificates that would prevent a start are reported first', async () => {
    const directory = folder()
    const authority = new TestAuthority()
    const { cert } = writePair(directory, 'a', authority.issue())
    const { key } = writePair(directory, 'b', authority.issue())
    const tls = ['--listen-client-urls=https://127.0.0.1:1', `--cert-file=${cert}`, `--key-file=${key}`]

    const { code, checks } = await runDoctor([`--data-dir=${directory}`, ...tls])

    const settings = { status: 'problem', found: expect.stringContaining(`--key-file ${key} is not the key of`) }
    expect(findingFor(checks, 'settings')).toMatchObject(settings)
    expect(code).toBe(1)
  })

  test.each([
    ['ok', { p50: 0.1, p99: 0.4, count: 400 }],
    ['warning', { p50: 2, p99: 24, count: 400 }],
    ['problem', { p50: 20, p99: 140, count: 60 }],
  ])('a disk is %s by its p99', (status, times) => {
    const heartbeatIntervalMs = 100
    expect(syncFinding(times, heartbeatIntervalMs).status).toBe(status)
  })

  test.each([
    ['ok', 100],
    ['warning', 4],
    ['problem', 0.1],
  ])('space is %s with %d GiB free of a quota of 2 GiB', (status, free) => {
    const gibibyte = 2 ** 30
    const usedBytes = 0

    expect(spaceFinding(free * gibibyte, usedBytes, 2 * gibibyte).status).toBe(status)
  })
})

describe('certificates', () => {
  // The last argument of `checkCertificates` is the current time. It is 0 in the tests where that does not matter.
  const file = (text: string): string => {
    const path = join(folder(), 'certificate.pem')
    writeFileSync(path, text)
    return path
  }

  test.each([
    ['problem', '2026-11-01', 'not valid before'],
    ['ok', '2026-12-02', 'valid for 88 days'],
    ['warning', '2027-02-20', 'expires in 8 days'],
    ['problem', '2027-03-01', 'expired on'],
  ])('are %s on %s', (status, date, message) => {
    const path = file(certificate)

    const [finding, ...more] = checkCertificates('--cert-file', path, Date.parse(date))

    expect(finding).toMatchObject({ status, found: expect.stringContaining(message) })
    expect(finding?.found).toContain('DNS:synod-a')
    expect(more).toEqual([])
  })

  test('every certificate in a bundle is checked', () => {
    expect(checkCertificates('--trusted-ca-file', file(`${certificate}\n${certificate}`), 0)).toHaveLength(2)
  })

  test('that are invalid or missing are problems', () => {
    expect(checkCertificates('--cert-file', file('nothing'), 0)).toMatchObject([{ status: 'problem' }])
    expect(checkCertificates('--cert-file', file(certificate.replace('MII', 'AAA')), 0)).toMatchObject([
      { status: 'problem' },
    ])
    expect(checkCertificates('--cert-file', '/nowhere.pem', 0)).toMatchObject([{ status: 'problem' }])
  })
})

describe('private keys', () => {
  test('are checked for the client port, the peer port and the client', async () => {
    const directory = folder()
    const authority = new TestAuthority()
    const { cert, key } = writePair(directory, 'a', authority.issue({ hosts: ['127.0.0.1'], members: ['default'] }))
    const { cert: ca } = writePair(directory, 'ca', { certificate: authority.pem, key: '' })
    chmodSync(key, 0o644)
    const port = await freePorts(3)

    const { code, checks } = await runDoctor([
      `--data-dir=${directory}/data`,
      `--listen-client-urls=https://127.0.0.1:${port}`,
      `--initial-advertise-peer-urls=https://127.0.0.1:${port + 1}`,
      `--initial-cluster=default=https://127.0.0.1:${port + 1}`,
      `--listen-metrics-urls=https://127.0.0.1:${port + 2}`,
      `--cert-file=${cert}`,
      `--key-file=${key}`,
      `--peer-cert-file=${cert}`,
      `--peer-key-file=${key}`,
      `--peer-trusted-ca-file=${ca}`,
      `--cert=${cert}`,
      `--key=${key}`,
    ])

    for (const flag of ['--key-file', '--peer-key-file', '--key']) {
      const open = { check: `key ${flag}`, status: 'warning', advice: expect.stringContaining(`chmod 600 ${key}`) }
      expect(checks).toContainEqual(expect.objectContaining(open))
    }
    expect(findingFor(checks, `port ${port + 2}`)).toMatchObject({
      found: expect.stringContaining('--listen-metrics-urls'),
    })
    expect(code).toBe(0)
  })

  test.each([
    ['ok', 0o600],
    ['ok', 0o640],
    ['warning', 0o644],
    ['warning', 0o602],
  ])('are %s with mode %o', (status, mode) => {
    const { key } = writePair(folder(), 'a', { certificate: '', key: '' })
    chmodSync(key, mode)

    expect(checkKey('--key-file', key)).toMatchObject({
      status,
      found: expect.stringContaining(`0${mode.toString(8)}`),
    })
  })

  test('that are missing are problems', () => {
    expect(checkKey('--key-file', '/nowhere.key')).toMatchObject({ status: 'problem' })
  })
})

describe('a member', () => {
  const node = new RealNode()
  beforeEach(async () => void (await node.start()))
  afterEach(async () => node.stop())

  test('that is running passes the cluster and machine checks, which change nothing', async () => {
    const { directory, peerAddress } = node.config
    // The member creates its next journal segment in the background. Wait, so that this does not count as a change.
    await expect.poll(() => readdirSync(directory)).toContain('journal-0000000002')
    const before = namesAndModes(directory)

    const { code, checks } = await runDoctor([
      `--endpoints=${node.url}`,
      `--data-dir=${directory}`,
      '--name=m1',
      `--initial-cluster=m1=${peerAddress.url}`,
      `--listen-client-urls=${node.url}`,
    ])

    expect(checks.filter(({ status }) => status === 'problem')).toEqual([])
    expect(code).toBe(0)
    expect(findingFor(checks, `port ${node.port}`).found).toContain('this member')
    expect(findingFor(checks, 'identity').found).toContain('engine raft')
    expect(findingFor(checks, 'leader').status).toBe('ok')
    expect(findingFor(checks, 'quorum')).toMatchObject({
      status: 'warning',
      found: expect.stringContaining('one voter'),
    })
    expect(namesAndModes(directory)).toEqual(before)
  })

  test('that is stopped has its journal verified, and unreadable synced data is reported', async () => {
    const { directory } = node.config
    await node.halt()
    expect(findingFor((await runDoctor([`--data-dir=${directory}`])).checks, 'journal').found).toContain('intact')

    // Overwrite a few bytes in the synced part of the journal.
    const journal = join(directory, readdirSync(directory).find((name) => name.startsWith('journal-')) ?? '')
    const bytes = readFileSync(journal)
    bytes.fill(0xff, 4096, 4120)
    writeFileSync(journal, bytes)

    expect(findingFor((await runDoctor([`--data-dir=${directory}`])).checks, 'journal').status).toBe('warning')
  })
})

/** The names and modes of all files. Their contents are left out, because the journal may write at any time. */
function namesAndModes(directory: string): string[] {
  return readdirSync(directory).map((name) => `${name} ${statSync(join(directory, name)).mode}`)
}

test('a member that denies the request is reported as running', async () => {
  const { url } = await startedNode({ bcryptCost: 4 })
  for (const words of ['user add web:pw', 'user add root:pw', 'user grant-role root root', 'auth enable'])
    await runHere([...words.split(' '), '--endpoints', url])

  // The first user has no role, but may still ask for the member's status. The second has a wrong password.
  const cases = [
    { user: 'web:pw', found: 'responded in' },
    { user: 'root:wrong', found: 'the member is running, but refused the request' },
  ]
  for (const { user, found } of cases) {
    const { checks } = await runDoctor(['--endpoints', url, '--user', user])
    expect(findingFor(checks, 'endpoint').found).toContain(found)
    expect(JSON.stringify(checks)).not.toMatch(/no response|no member responds|no leader/)
  }
})

describe("a cluster, based on its members' status", () => {
  const members = [1n, 2n, 3n].map((id) => ({ id, name: `m${id}`, peerUrls: [], clientUrls: [], isLearner: false }))
  const status = {
    version: '3.6.14',
    dbSize: 1000,
    leader: 1n,
    raftIndex: 100,
    raftTerm: 2,
    raftAppliedIndex: 100,
    errors: [] as string[],
    dbSizeInUse: 1000,
    isLearner: false,
    storageVersion: '3.6.0',
    synodVersion: '0.1.0',
    windowLow: 0,
    windowHigh: 0,
    downgradeInfo: undefined,
    dbSizeQuota: 10_000,
    phis: [],
    slowSyncMs: 0,
    leaderPriority: 0,
    roundTrips: [],
    backups: '',
    // How this member sees the health of each member, and how many more failures it thinks the cluster tolerates.
    conditions: [] as { id: bigint; condition: string }[],
    tolerance: 0,
    engine: 'raft',
  }
  /** The response of a healthy member that follows m1, except for the fields in `other`. */
  const respondingMember = (id: bigint, other: Partial<typeof status> = {}, clusterId = 7n): Answer => {
    const header = { clusterId, memberId: id, revision: 1, raftTerm: 2 }
    return { url: `http://m${id}:1`, ms: 1, error: undefined, response: { ...status, ...other, header } }
  }
  const silent = (id: bigint): Answer => ({ url: `http://m${id}:1`, ms: 1, error: 'refused', response: undefined })
  const all = [respondingMember(1n), respondingMember(2n), respondingMember(3n)]
  /** The responses of three healthy members, except that m1 reports these fields. */
  const whereM1Reports = (fields: Partial<typeof status>): Answer[] => [
    respondingMember(1n, fields),
    respondingMember(2n),
    respondingMember(3n),
  ]
  /** The status and name of each check that is not ok, such as `warning quorum`. */
  const unhealthyFindings = (answers: Answer[], memberList = members): string[] =>
    clusterFindings(answers, memberList)
      .filter((finding) => finding.status !== 'ok')
      .map((finding) => `${finding.status} ${finding.check}`)

  test('three members that agree are healthy', () => {
    expect(unhealthyFindings(all)).toEqual([])
    expect(clusterFindings(all, members).find(({ check }) => check === 'quorum')?.found).toContain(
      '1 more failure can be tolerated',
    )
  })

  test('a disk whose syncs take half a second or more is a warning', () => {
    const answers = [0, 200, 3000].map((slowSyncMs, i) => respondingMember(BigInt(i + 1), { slowSyncMs }))

    expect(unhealthyFindings(answers)).toEqual(['warning disk http://m3:1'])
  })

  test('scheduled backups that fail or are overdue are a problem', () => {
    const answers = ['ok', 'failing', 'overdue'].map((backups, i) => respondingMember(BigInt(i + 1), { backups }))

    expect(unhealthyFindings(answers)).toEqual(['problem backups http://m2:1', 'problem backups http://m3:1'])
  })

  test('a running member that is unhealthy does not count, whatever one member claims', () => {
    const stalled = { tolerance: 0, conditions: [{ id: 3n, condition: 'disk-stalled' }] }
    const healthy = { tolerance: 1, conditions: [{ id: 3n, condition: 'healthy' }] }

    const findings = clusterFindings(
      [respondingMember(3n, healthy), respondingMember(1n, stalled), respondingMember(2n, stalled)],
      members,
    )

    expect(findings.find(({ check }) => check === 'quorum')).toMatchObject({
      status: 'warning',
      found: expect.stringContaining('0 more failures can be tolerated (m3 has a disk that does not respond)'),
    })
  })

  test('a member of an earlier release counts only if its own status shows no problem', () => {
    // m2 and m3 run an earlier release, which shares no health with its peers. So m1 reports theirs as unknown.
    const upgraded = respondingMember(1n, {
      tolerance: 1,
      conditions: [2n, 3n].map((id) => ({ id, condition: 'unknown' })),
    })
    expect(unhealthyFindings([upgraded, respondingMember(2n), respondingMember(3n)])).toEqual([])

    const stalled = respondingMember(3n, {
      errors: ['this member cannot apply new entries: the disk does not respond'],
    })
    expect(
      clusterFindings([upgraded, respondingMember(2n), stalled], members).find(({ check }) => check === 'quorum'),
    ).toMatchObject({
      status: 'warning',
      found: expect.stringContaining('0 more failures can be tolerated (m3 is not ready)'),
    })
  })

  test('writes fail if too many disks are full, although all members are running', () => {
    const full = { tolerance: -1, conditions: [2n, 3n].map((id) => ({ id, condition: 'disk-full' })) }

    const findings = clusterFindings(
      members.map(({ id }) => respondingMember(id, full)),
      members,
    )

    expect(findings.find(({ check }) => check === 'quorum')?.found).toMatch(/writes fail.*m2 has a full disk/)
  })

  test.each<[string, Answer[], string]>([
    ['one is missing', [respondingMember(1n), respondingMember(2n), silent(3n)], 'warning quorum'],
    ['the majority is missing', [respondingMember(1n, { leader: 0n }), silent(2n), silent(3n)], 'problem quorum'],
    ['no member leads', all.map((_, i) => respondingMember(BigInt(i + 1), { leader: 0n })), 'problem leader'],
    ['the leader does not answer', [silent(1n), respondingMember(2n), respondingMember(3n)], 'warning leader'],
    [
      'two are believed to lead',
      [respondingMember(1n), respondingMember(2n, { leader: 2n }), respondingMember(3n)],
      'warning leader',
    ],
    [
      'two clusters are mixed',
      [respondingMember(1n), respondingMember(2n, {}, 8n), respondingMember(3n)],
      'problem cluster',
    ],
    ['one lags far behind', whereM1Reports({ raftIndex: 9000 }), 'problem lag'],
    ['one lags', whereM1Reports({ raftIndex: 2000, raftAppliedIndex: 2000 }), 'warning lag'],
    ['the quota is nearly used', whereM1Reports({ dbSize: 9000 }), 'warning quota http://m1:1'],
    ['the quota is used', whereM1Reports({ dbSize: 10_000 }), 'problem quota http://m1:1'],
    ['an alarm is on', whereM1Reports({ errors: ['memberID:1 alarm:NOSPACE'] }), 'problem errors http://m1:1'],
    ['versions differ', whereM1Reports({ synodVersion: '0.2.0' }), 'warning version'],
    ['engines differ', whereM1Reports({ engine: 'multi-paxos' }), 'warning engine'],
  ])('it is reported if %s', (_, answers, expected) => {
    expect(unhealthyFindings(answers)).toContain(expected)
  })

  test('members that imported different data are told so, and do not count as a quorum', () => {
    const findingsWith = (other: bigint): Finding[] =>
      clusterFindings([respondingMember(1n), respondingMember(2n, {}, other)], members)

    // The first digits of a cluster ID depend on the initial members, and the others on the imported data. The usual ID
    // here is 7, so 8 differs only in the data, and 1 << 60 in the members.
    expect(findingsWith(8n).slice(0, 2)).toMatchObject([
      {
        found: expect.stringContaining('m2:1: 0000000000000008 at revision 1'),
        advice: expect.stringContaining('same data'),
      },
      { check: 'quorum', status: 'unknown' },
    ])
    expect(findingsWith(1n << 60n)[0]?.advice).toContain('use the same --initial-cluster')
  })

  test('a restored member that has committed nothing has no negative lag', () => {
    const findings = clusterFindings([respondingMember(1n, { raftIndex: 0, raftAppliedIndex: 1 })], members)

    // The finding says that no member lags by "more than 0 entries", and not by more than -1.
    expect(findings.find(({ check }) => check === 'lag')?.found).toContain('more than 0 entries')
  })

  test('members that deny their status are not reported as silent or without a leader', () => {
    const denied = [1n, 2n, 3n].map((id) => Object.assign(silent(id), { error: 'permission denied', refuses: true }))

    expect(unhealthyFindings(denied)).toEqual(['unknown cluster'])
  })

  test('members of one Synod version do not differ by the version of the API', () => {
    expect(unhealthyFindings(whereM1Reports({ version: '3.6.15' }))).toEqual([])
  })

  test('disaster recovery is not advised while a member has a leader, or hears enough peers', () => {
    // Recovery is advised only with a `problem quorum`. Here only m2 responds, but it still follows a leader.
    expect(unhealthyFindings([respondingMember(2n), silent(1n), silent(3n)])).toContain('warning quorum')

    // φ is a member's suspicion of a peer. A value this low means that it hears from the peer.
    const leader = respondingMember(1n)
    const phis = [2n, 3n].map((id) => ({ id, phi: 0.1 }))
    const hearing = { ...leader, response: leader.response && { ...leader.response, phis } }
    expect(unhealthyFindings([hearing, silent(2n), silent(3n)])).toEqual([])
  })

  test('findings call a member by its name, or by its ID if it has none', () => {
    const texts = (answers: Answer[], memberList = members): string[] =>
      clusterFindings(answers, memberList).map(({ found }) => found)

    expect(texts(all)).toContain('m1 is the leader in term 2')
    expect(texts(all, members.slice(1))).toContain('0000000000000001 is the leader in term 2')
    expect(texts([respondingMember(2n), respondingMember(3n, { leader: 0n })])).toContain(
      'the members disagree: m2 follows m1 in term 2; m3 follows nobody in term 2',
    )
  })

  test('a peer that is silent for too long is named', () => {
    const first = respondingMember(1n)
    // φ is m1's suspicion of m3. From 100, doctor reports the peer as silent.
    const answers = [
      { ...first, response: first.response && { ...first.response, phis: [{ id: 3n, phi: 120 }] } },
      respondingMember(2n),
      respondingMember(3n),
    ]

    expect(clusterFindings(answers, members).find(({ check }) => check.startsWith('peers'))?.found).toContain('m3')
  })

  test('a PBFT replica that requested a view change alone is not a disagreement while the others serve it', () => {
    const leaderWith = (errors: string[]): unknown => {
      const answers = [1n, 2n].map((id) => respondingMember(id, { engine: 'pbft' }))
      const findings = clusterFindings(
        [...answers, respondingMember(3n, { engine: 'pbft', leader: 0n, errors })],
        members,
      )
      return findings.find(({ check }) => check === 'leader')?.status
    }

    expect(leaderWith([])).toBe('ok')
    expect(leaderWith(['etcdserver: no leader'])).toBe('warning')
  })

  test.each([
    [1, 'warning', '(1 cannot vote until repaired), 2 are needed: 0 more failures', 'stop no member'],
    [2, 'problem', '(2 cannot vote until repaired), 2 are needed', 'disaster-recovery.md'],
  ])('voters under repair do not count toward the quorum: %i of 3', (count, expected, text, advice) => {
    const errors = ['being repaired from its peers: it has no vote, so stop no other member']
    const answers = [3n, 2n, 1n].map((id, i) => respondingMember(id, i < count ? { errors } : {}))

    expect(findingFor(clusterFindings(answers, members), 'quorum')).toMatchObject({
      status: expected,
      found: expect.stringContaining(text),
      advice: expect.stringContaining(advice),
    })
  })

  test('an even number of voters causes a warning', () => {
    const fourth = { id: 4n, name: 'm4', peerUrls: [], clientUrls: [], isLearner: false }

    expect(unhealthyFindings([...all, respondingMember(4n)], [...members, fourth])).toEqual(['warning quorum'])
  })

  test.each([
    [4, 4, 'ok', '3 are needed: 1 more failure can be tolerated'],
    [5, 4, 'warning', '4 are needed: 0 more failures can be tolerated'],
    [7, 4, 'problem', '5 are needed: writes fail'],
  ])('PBFT needs larger quorums: %i members, %i responding', (count, answering, expected, text) => {
    const memberList = Array.from(
      { length: count },
      (_, i) => ({ ...members[0], id: BigInt(i + 1) }) as (typeof members)[0],
    )
    const answers = memberList.slice(0, answering).map(({ id }) => respondingMember(id, { engine: 'pbft' }))

    const finding = clusterFindings(answers, memberList).find(({ check }) => check === 'quorum')

    expect(finding).toMatchObject({ status: expected, found: expect.stringContaining(text) })
    expect(JSON.stringify(finding)).not.toMatch(/replace them|remove one/)
  })
})
