import { chmodSync, existsSync, mkdirSync, readdirSync, statSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { freePorts, isFree } from '../../test/fixtures/ports.ts'
import { main, run, runHere, Running, synod, temporaryFolder } from '../../test/fixtures/processes.ts'
import type { Ended } from '../../test/fixtures/processes.ts'

// Goal: commands do what the help says, and errors are explained. Method: the command itself, in separate processes,
// with their own ports and folders.
//
// `runHere` runs a `synod` command in this process, and returns its exit code and output. `run` does so in a process of
// its own. `synod` starts a process, and `said` waits until its output matches.

function words(command: string): string[] {
  return command.split(' ').filter((word) => word !== '')
}

/** The commands that have subcommands. The empty one is `synod` itself. */
const groups = [
  '',
  'auth',
  'user',
  'role',
  'cluster',
  'kubernetes',
  'lease',
  'member',
  'alarm',
  'endpoint',
  'snapshot',
  'replicate',
  'certificates',
  'chain',
  'chain attack',
]

/** Every command in the help that has no subcommands. */
async function allCommands(): Promise<string[]> {
  const found: string[] = []
  for (const group of groups) {
    const { stdout } = await runHere([...words(group), '--help'])
    // The list of commands is between the options and the examples.
    const list = stdout.replace(/^Examples?:[^]*/m, '').replace(/^[^]*?^Options:/m, '')
    for (const [, name = ''] of list.matchAll(/^ {2}([a-z][a-z-]*)/gm)) found.push(`${group} ${name}`.trim())
  }
  expect(found.length).toBeGreaterThan(40)
  return found.filter((name) => !groups.includes(name) && !name.endsWith('help'))
}

describe('help', () => {
  test('the first page names every command, examples and exit codes', async () => {
    const { code, stdout } = await run(['--help'])

    expect(code).toBe(0)
    for (const word of [
      'start',
      'cluster',
      'put',
      'get',
      'del',
      'txn',
      'member',
      'move-leader',
      'status',
      'simulate',
      'check',
      'Examples:',
      'Exit codes:',
      'SYNOD_',
    ]) {
      expect(stdout).toContain(word)
    }
  })

  test('a reader may close the pipe early', async () => {
    const program = synod(['--help'])
    program.child.stdout?.destroy()

    expect(await program.ended()).toMatchObject({ code: 0, stderr: '' })
  })

  test('every command has an example, and no page is wider than a terminal', async () => {
    for (const command of [...groups, ...(await allCommands())]) {
      const { code, stdout } = await runHere([...words(command), '--help'])
      expect(code, command).toBe(0)
      if (!groups.includes(command)) expect(stdout, command).toMatch(/Examples?:\n {2}.*synod/)
      expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([])
    }
  })

  test('the page of get names the exit code for a key that does not exist', async () => {
    expect((await runHere(['get', '--help'])).stdout).toContain('Exits with 4 if the key does not exist')
  })
})

describe('usage errors are explained, and nothing is executed', () => {
  const usageErrors: { name: string; args: string[]; env?: Record<string, string>; message: RegExp }[] = [
    { name: 'an unknown flag', args: ['start', '--nmae', 'a'], message: /unknown option '--nmae'[\s\S]*--name/ },
    { name: 'an unknown command', args: ['strat'], message: /unknown command 'strat'[\s\S]*start/ },
    { name: 'a missing argument', args: ['get'], message: /missing required argument 'key'/ },
    { name: 'a number that is not numeric', args: ['get', 'a', '--limit', 'ten'], message: /--limit.*an integer/ },
    {
      name: 'an unknown variable',
      args: ['get', 'a'],
      env: { SYNOD_ENDPOINT: 'x:1' },
      message: /SYNOD_ENDPOINT is unknown: did you mean SYNOD_ENDPOINTS/,
    },
    {
      name: 'an unknown variable that resembles no known one',
      args: ['get', 'a'],
      env: { SYNOD_XYZZY: 'x' },
      message: /SYNOD_XYZZY is unknown: see/,
    },
    {
      name: 'a variable that would select data',
      args: ['get', 'a'],
      env: { SYNOD_PREFIX: 'true' },
      message: /SYNOD_PREFIX is unknown/,
    },
    {
      name: 'a variable that would make all members of a cluster the same',
      args: ['cluster', 'dev', '--data-dir', '/dev/null'],
      env: { SYNOD_LISTEN_PEER_URLS: 'http://127.0.0.1:1' },
      message: /SYNOD_LISTEN_PEER_URLS is set, but cluster dev gives each member its own --listen-peer-urls/,
    },
    {
      name: 'a member without an address',
      args: ['member', 'add', 'm4'],
      message: /required option '--peer-urls <urls>'/,
    },
    {
      name: 'an invalid peer URL',
      args: ['member', 'add', 'm4', '--peer-urls', 'nowhere'],
      message: /--peer-urls: nowhere: expected http:/,
    },
    { name: 'an empty directory', args: ['start', '--data-dir', ''], message: /--data-dir is empty/ },
    {
      name: 'an empty directory of a cluster',
      args: ['cluster', 'dev', '--data-dir='],
      message: /--data-dir is empty/,
    },
    {
      name: 'a key that reads like a flag',
      args: ['get', '-key'],
      message: /A key that begins with - goes after --, as in: synod get -- -key/,
    },
    {
      name: 'a boolean variable with an invalid value',
      args: ['start'],
      env: { SYNOD_INSECURE_PEERS: 'maybe' },
      message: /SYNOD_INSECURE_PEERS is "maybe"/,
    },
    {
      name: 'a client address that other machines can reach',
      args: ['start', '--listen-client-urls', '0.0.0.0:1'],
      message: /--listen-client-urls: 0.0.0.0:1 can be reached/,
    },
    {
      name: 'a plaintext peer address that other machines can reach',
      args: ['start', '--initial-advertise-peer-urls', 'http://10.1.1.1:1'],
      message: /add --insecure-peers/,
    },
  ]
  for (const { name, args, env, message } of usageErrors) {
    test(name, async () => {
      const { code, stderr } = await runHere(args, env)
      expect(stderr).toMatch(message)
      expect(code).toBe(2)
    })
  }

  test('a boolean variable that is set to false does not enable its flag', async () => {
    const args = ['start', '--initial-advertise-peer-urls', 'http://10.1.1.1:1']

    const { code, stderr } = await run(args, { env: { SYNOD_INSECURE_PEERS: 'false' } })

    expect(stderr).toContain('add --insecure-peers')
    expect(code).toBe(2)
  })

  test('an invalid transaction is rejected', async () => {
    const { code, stderr } = await run(['txn'], { stdin: 'nonsense\n' })

    expect(stderr).toContain('line 1: nonsense: expected a comparison')
    expect(code).toBe(2)
  })

  test('environment variables apply, and flags override them', async () => {
    const env = { SYNOD_ENDPOINTS: '127.0.0.1:1', SYNOD_COMMAND_TIMEOUT: '200ms' }

    const [fromVariable, fromFlag] = await Promise.all([
      run(['get', 'a'], { env }),
      run(['get', 'a', '--endpoints', '127.0.0.1:2'], { env }),
    ])

    expect(fromVariable.stderr).toContain('http://127.0.0.1:1:')
    expect(fromFlag.stderr).toContain('http://127.0.0.1:2:')
  })

  test('if no server listens, a write fails definitely', async () => {
    const port = await freePorts(1)
    const endpoints = `127.0.0.1:${port}`

    for (const args of [
      ['put', 'a', '1'],
      ['get', 'a'],
    ]) {
      const { code, stderr } = await runHere([...args, '--endpoints', endpoints])
      expect(code).toBe(1)
      expect(stderr).toContain(`http://${endpoints}`)
      expect(stderr).toContain('Is it running?')
    }
  })
})

/** Starts one durable member, on ports that the system chooses. */
async function startOne(directory: string, ...flags: string[]): Promise<{ server: Running; url: string }> {
  const server = synod([
    'start',
    '--data-dir',
    directory,
    '--listen-client-urls',
    'http://127.0.0.1:0',
    '--initial-advertise-peer-urls',
    'http://127.0.0.1:0',
    ...flags,
  ])
  onTestFinished(() => server.kill())
  const [, url = ''] = await server.said(/serves clients on (http:[0-9.:/]+)/)
  return { server, url }
}

describe('an unusable directory is reported with its flag, without endless retries', () => {
  for (const command of [['start'], ['cluster', 'dev']]) {
    for (const path of [process.execPath, '/proc/synod/data']) {
      test(`${command.join(' ')} --data-dir ${path === process.execPath ? 'of a file' : path}`, async () => {
        // A start that fails ends its process.
        const { code, stderr } = await run([...command, '--data-dir', path])
        expect(code).toBe(1)
        expect(stderr).toMatch(/(?:^|\n)synod: --data-dir: .* cannot be used: [^\n]*\n$/)
      })
    }
  }
})

describe('one member', () => {
  test('clients get the advertised address, and never the listening one', async () => {
    using folder = temporaryFolder()
    const { url } = await startOne(folder.path, '--advertise-client-urls', 'http://kv.example:2379')

    // The member publishes its address shortly after its start. The listening address must never appear.
    let members = ''
    while (!members.includes('http://kv.example:2379')) {
      members = (await runHere(['member', 'list', '--endpoints', url])).stdout
      expect(members).not.toContain(url)
    }
  })

  test.skipIf(!existsSync('/dev/full'))(
    'a failure to print is reported, and is not mistaken for a failed write',
    async () => {
      using folder = temporaryFolder()
      const { url } = await startOne(folder.path)
      // Every write to /dev/full fails, as on a full disk.
      const toFullDisk = async (...args: string[]): Promise<Ended> => {
        const command = [process.execPath, main, ...args]
        return new Running('sh', ['-c', '"$@" > /dev/full', 'sh', ...command]).ended()
      }

      const [help, put] = await Promise.all([toFullDisk('--help'), toFullDisk('put', 'a', '1', '--endpoints', url)])

      const stderr = expect.stringMatching(/^synod: standard output cannot be written: ENOSPC[^\n]*\n$/) as string
      expect(help).toMatchObject({ code: 1, stderr })
      // The put was applied, so it must not exit with 1, which means "not applied". 3 means "unknown".
      expect(put).toMatchObject({ code: 3, stderr })
      expect((await runHere(['get', 'a', '--endpoints', url])).stdout).toContain('1')
    },
  )

  test('status lists a member without a known client URL, and fails', async () => {
    using folder = temporaryFolder()
    const port = await freePorts(3)
    // Member b is never started.
    const initial = `a=http://127.0.0.1:${port},b=http://127.0.0.1:${port + 1}`
    const flags = ['--data-dir', folder.path, '--name', 'a', '--initial-cluster', initial]
    const server = synod(['start', ...flags, '--listen-client-urls', `http://127.0.0.1:${port + 2}`])
    onTestFinished(() => server.kill())
    await server.said(/serves clients on/)

    const { code, stdout, stderr } = await runHere(['status', '--cluster', '--endpoints', `127.0.0.1:${port + 2}`])

    expect(stdout + stderr).toMatch(/ does not respond: it has not published a client URL$/m)
    expect(code).toBe(1)
  })

  test('its directory and files are private, and an accessible directory causes a warning', async () => {
    using folder = temporaryFolder()
    const created = await startOne(`${folder.path}/own`)
    created.server.signal('SIGTERM')
    await created.server.ended()

    const entries = readdirSync(`${folder.path}/own`, { recursive: true, withFileTypes: true })
    const groupAndOtherBits = 0o077
    const modes = entries.map((entry) => statSync(`${entry.parentPath}/${entry.name}`).mode & groupAndOtherBits)
    expect(modes.length).toBeGreaterThan(3)
    expect(modes.filter((mode) => mode !== 0)).toEqual([])
    expect(created.server.stderr).not.toContain('is accessible to other users')

    mkdirSync(`${folder.path}/open`)
    chmodSync(`${folder.path}/open`, 0o755)
    const open = await startOne(`${folder.path}/open`)
    expect(open.server.stderr).toMatch(/--data-dir .*open is accessible to other users.*chmod 700/)
  })

  test('a signal stops it at any time, including during startup', async () => {
    // The signal is sent after this log line. During startup, it may kill the process, which then has no exit code.
    // A member that serves clients must stop gracefully.
    const moments = [
      { line: /./, exitCodes: [0, null] },
      { line: /formatted/, exitCodes: [0, null] },
      { line: /serves clients on/, exitCodes: [0] },
    ]
    await Promise.all(
      moments.map(async ({ line, exitCodes }) => {
        using folder = temporaryFolder()
        const port = await freePorts(1)
        const addresses = ['--listen-client-urls', 'http://127.0.0.1:0', '--initial-advertise-peer-urls']
        const server = synod(['start', '--data-dir', folder.path, ...addresses, `http://127.0.0.1:${port}`])
        await server.said(line)
        server.signal('SIGTERM')
        expect(exitCodes).toContain((await server.ended()).code)
      }),
    )
  })

  test('data written by the commands survives a restart', async () => {
    using folder = temporaryFolder()
    const { server, url } = await startOne(folder.path)
    // Runs a command, and returns its exit code and output.
    const client = async (args: string[], stdin?: string): Promise<[number | null, string]> => {
      const asked = [...args, '--endpoints', url]
      const { code, stdout, stderr } = await (stdin === undefined ? runHere(asked) : run(asked, { stdin }))
      return [code, stdout + stderr]
    }

    expect(await client(['put', 'greeting', 'hello'])).toEqual([0, 'OK\n'])
    expect(await client(['put', 'piped'], 'a b')).toEqual([0, 'OK\n'])
    expect(await client(['get', 'greeting'])).toEqual([0, 'greeting\nhello\n'])
    expect(await client(['get', '', '--prefix', '--keys-only'])).toEqual([0, 'greeting\npiped\n'])
    expect(await client(['get', 'nothing'])).toEqual([4, ''])
    const future = 'synod: etcdserver: mvcc: required revision is a future revision\n'
    expect(await client(['get', 'greeting', '--rev', '99'])).toEqual([1, future])

    const json = await client(['get', 'greeting', '--json', '--serializable'])
    expect(JSON.parse(json[1])).toMatchObject({
      revision: 3,
      kvs: [{ key: 'greeting', value: 'hello', modRevision: 2 }],
    })

    const txn = await client(
      ['txn', '--json'],
      '{"compare":[{"target":"value","key":"greeting","operand":"hello"}],"success":[{"get":{"key":"greeting"}}]}',
    )
    expect(JSON.parse(txn[1])).toMatchObject({ succeeded: true, responses: [{ get: { count: 1 } }] })

    const status = await client(['status', '--cluster', '--json'])
    expect(JSON.parse(status[1])).toMatchObject({
      endpoints: [{ endpoint: url, leads: true, name: 'default', engine: 'raft' }],
    })
    expect((await client(['member', 'list']))[1]).toContain(url)

    // The data is still there after a restart.
    server.signal('SIGTERM')
    expect((await server.ended()).code).toBe(0)
    const again = await startOne(folder.path)
    expect((await runHere(['del', 'greeting', '--prev-kv', '--endpoints', again.url])).stdout).toBe(
      '1\ngreeting\nhello\n',
    )
    again.server.signal('SIGINT')
    expect((await again.server.ended()).code).toBe(0)
  })

  test('a directory or port that is in use is reported with its flag', async () => {
    using folder = temporaryFolder()
    const { server, url } = await startOne(`${folder.path}/a`)
    const peers = ['--initial-advertise-peer-urls', 'http://127.0.0.1:0']

    const [sameDirectory, samePort] = await Promise.all([
      run(['start', '--data-dir', `${folder.path}/a`, '--listen-client-urls', 'http://127.0.0.1:0', ...peers]),
      run(['start', '--data-dir', `${folder.path}/b`, '--listen-client-urls', url, ...peers]),
    ])

    expect(sameDirectory.stderr).toMatch(new RegExp(`--data-dir: .*${server.child.pid}`))
    expect(samePort.stderr).toContain(`--listen-client-urls: port ${url.split(':')[2]} on 127.0.0.1 is in use`)
    expect([sameDirectory.code, samePort.code]).toEqual([1, 1])
    server.signal('SIGTERM')
    await server.ended()

    // Existing data takes precedence over the settings for a new cluster.
    const again = await startOne(`${folder.path}/a`, '--initial-cluster-token', 'another')
    expect(again.server.stderr).toMatch(/has data, so this is still member [0-9a-f]{16} of cluster [0-9a-f]{16}\./)
  })
})

describe('cluster dev', () => {
  async function startCluster(path: string, port: number): Promise<Running> {
    const cluster = synod(['cluster', 'dev', '--base-port', String(port), '--data-dir', path])
    onTestFinished(() => cluster.kill())
    await cluster.said(/Ctrl-C stops the cluster/)
    return cluster
  }

  test('a killed member is reported and the others keep serving; Ctrl-C stops all gracefully, a second one at once; the data stays', async () => {
    using folder = temporaryFolder()
    // Each of the three members takes two consecutive ports, of which the first is for clients.
    const port = await freePorts(6)
    const endpoints = [0, 2, 4].map((i) => `127.0.0.1:${port + i}`).join(',')
    const cluster = await startCluster(folder.path, port)
    expect((await runHere(['put', 'a', '1', '--endpoints', endpoints])).stdout).toBe('OK\n')

    // Kill a follower: in the table, the leader's line has a word after the process ID.
    const [, pid] = await cluster.said(/pid (\d+) *\n/)
    process.kill(Number(pid), 'SIGKILL')
    await cluster.said(/was killed by SIGKILL: the others continue/)
    expect((await runHere(['put', 'b', '2', '--endpoints', endpoints])).code).toBe(0)

    cluster.signal('SIGINT')
    expect((await cluster.ended()).code).toBe(0)

    const again = await startCluster(folder.path, port)
    expect((await runHere(['get', '', '--prefix', '--keys-only', '--endpoints', endpoints])).stdout).toBe('a\nb\n')
    // Freeze a member, so that the graceful stop has to wait for it.
    const [, frozenPid] = await again.said(/pid (\d+)/)
    process.kill(Number(frozenPid), 'SIGSTOP')
    again.signal('SIGINT')
    await again.said(/stopping/)
    // npm forwards the signal that the terminal has already sent, which must not count as a second one.
    again.signal('SIGINT')
    await sleep(500)
    expect(again.child.exitCode).toBeNull()
    // A later signal does count, and ends the supervisor at once.
    again.signal('SIGINT')
    expect((await again.ended()).code).toBe(1)
    // The members outlive the supervisor briefly. Wait until the first one has released its port.
    while (!(await isFree(port))) await sleep(20)
  })

  test('a port that is in use stops the start, and is reported with its flag', async () => {
    using folder = temporaryFolder()
    const port = await freePorts(4)
    const { server } = await startOne(`${folder.path}/other`, '--listen-client-urls', `http://127.0.0.1:${port + 2}`)

    const flags = ['--nodes', '2', '--base-port', String(port), '--data-dir', `${folder.path}/cluster`]
    const { code, stdout } = await run(['cluster', 'dev', ...flags])

    expect(code).toBe(1)
    expect(stdout).toMatch(new RegExp(`m2 .*port ${port + 2} .*in use`))
    server.signal('SIGTERM')
    await server.ended()
  })
})
