import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { writeArtefact } from 'synod/internal/simulator'
import { run, runCommandInProcess } from '../fixtures/processes.ts'
import {
  expectUsageError,
  newFolder,
  oneCrashScenario,
  scenarioFile,
  temporaryFile,
  timedOutRaftRun,
} from '../fixtures/study/simulate-command.ts'

// `synod simulate` checks its protocol, flags and files before it runs anything. `--artefact` names a replay file to
// read, or with a campaign flag such as `--seeds`, one to write. `run` runs a `synod` command.

test('a module that would import another copy of the library is loaded with a warning', async () => {
  const directory = newFolder()
  const copy = join(directory, 'node_modules/synod')
  mkdirSync(copy, { recursive: true })
  writeFileSync(join(copy, 'index.js'), '')
  writeFileSync(join(directory, 'x.mjs'), '')

  const { stderr } = await run(['simulate', 'x.mjs'], { directory })

  expect(stderr).toMatch(/^warning: x\.mjs imports another copy of synod \(.*node_modules\/synod\/index\.js\)/)
  // The module is empty. This error shows that the command went on to load it.
  expect(stderr).toContain('x.mjs exports no protocol')
})

describe('invalid arguments are reported before anything is simulated', () => {
  // The arguments are functions, because the files that they write belong to one test.
  const invalidInputs: { name: string; args: () => string[]; message: RegExp }[] = [
    { name: 'an unknown protocol', args: () => ['rafft'], message: /unknown protocol "rafft": did you mean raft\?/ },
    ...['server', 'replicate', 'joining', 'libsql', 'pages'].map((campaign) => ({
      name: `Synod's own campaign ${campaign}`,
      args: () => [campaign, '--hours', '1'],
      message: new RegExp(`run: npm run campaign -- ${campaign}\\s+To test your own application, use simulateCluster`),
    })),
    {
      name: 'a missing module',
      args: () => ['./zab.ts'],
      message: /zab\.ts does not exist: expected a module/,
    },
    {
      name: 'a module without a protocol',
      args: () => [temporaryFile('x.mjs', 'export const subject = {}')],
      message: /x\.mjs exports no protocol: expected `export const subject = describeProtocol/,
    },
    {
      name: 'a module that throws',
      args: () => [temporaryFile('x.mjs', 'throw new Error("oh")')],
      message: /cannot be loaded: oh/,
    },
    {
      name: 'a protocol name that is not a valid file name',
      args: () => [
        temporaryFile(
          'x.mjs',
          `export const subject = { name: '../x', play, operation: play, settings: play, sizes: [] }\nfunction play() {}`,
        ),
      ],
      message: /the protocol name "\.\.\/x" must consist of/,
    },
    { name: 'a non-numeric seed count', args: () => ['--seeds', 'many'], message: /--seeds.* from 1 to/ },
    { name: 'zero hours', args: () => ['--hours', '0'], message: /--hours.*a number above 0/ },
    { name: 'an unknown flag', args: () => ['--sede', '1'], message: /unknown option '--sede'[\s\S]*--seed/ },
    {
      name: 'a missing replay file',
      args: () => ['--artefact', '/nowhere/x'],
      message: /\/nowhere\/x cannot be read/,
    },
    {
      name: 'JSON that is not a replay file',
      args: () => ['--artefact', temporaryFile('x.json', '{}')],
      message: /x\.json cannot be replayed: not a replay file/,
    },
    {
      name: 'a replay file with invalid UTF-8',
      args: () => ['--artefact', temporaryFile('x.json', Buffer.from('{"synod":"ä"}', 'latin1'))],
      message: /x\.json: line 1: expected UTF-8, found the byte 0xe4 at offset 10 of the file/,
    },
    {
      name: 'a scenario with invalid UTF-8',
      args: () => ['--scenario', temporaryFile('x.json', Buffer.from('\n\n{"nodes":"ä"}', 'latin1'))],
      message: /x\.json: line 3: expected UTF-8, found the byte 0xe4 at offset 12 of the file/,
    },
    {
      name: 'a scenario with settings that the protocol refuses',
      args: () => [
        '--scenario',
        scenarioFile({ settings: { raft: { electionTimeoutMin: 1, heartbeatInterval: 500 } } }),
      ],
      message: /settings: expected settings that raft accepts \(/,
    },
    {
      name: 'an output path that holds a binary file',
      args: () => ['--seeds', '1', '--artefact', temporaryFile('photo.png', Uint8Array.of(0x89, 0x50))],
      message: /photo\.png already exists\. With --seeds, --artefact names a new file/,
    },
    {
      name: 'an output path that holds a text file',
      args: () => ['--seeds', '1', '--artefact', temporaryFile('notes.txt', 'mine')],
      message: /notes\.txt already exists\. With --seeds, --artefact names a new file/,
    },
    {
      name: 'an output path in a missing directory',
      args: () => ['--seeds', '1', '--artefact', '/nowhere/x.json'],
      message: /\/nowhere\/x\.json cannot be written/,
    },
    {
      name: 'a scenario that is not JSON',
      args: () => ['--scenario', temporaryFile('s', '{')],
      message: /is not JSON/,
    },
  ]

  for (const { name, args, message } of invalidInputs) {
    test(name, async () => expectUsageError(await runCommandInProcess(['simulate', ...args()]), message))
  }

  test('no campaign flag lets --artefact overwrite a replay file', async () => {
    const path = temporaryFile('raft.json', writeArtefact(timedOutRaftRun()))
    const before = readFileSync(path, 'utf8')
    const campaigns = [
      { flag: '--seeds', value: '1' },
      { flag: '--seed', value: '1' },
      { flag: '--hours', value: '1' },
      { flag: '--scenario', value: scenarioFile(oneCrashScenario) },
    ]

    for (const { flag, value } of campaigns) {
      const ended = await runCommandInProcess(['simulate', 'raft', flag, value, '--artefact', path])
      expectUsageError(
        ended,
        new RegExp(`raft\\.json already exists\\. With ${flag}, .* To replay the file, omit ${flag};`),
      )
    }

    expect(readFileSync(path, 'utf8')).toBe(before)
  })
})
