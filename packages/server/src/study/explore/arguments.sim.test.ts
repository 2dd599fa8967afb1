import { describe, expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { explore } from '../../../test/fixtures/study/explore-command.ts'
import { boundNames, models } from './models.ts'

// The model checker, `synod explore`, explains invalid arguments, and its help lists the right options. A model's
// _bounds_ are the flags that set its size, such as `--servers`.

describe('invalid arguments exit with 2', () => {
  test.each([
    { line: 'paxos-regster', message: 'did you mean paxos-register?' },
    { line: 'raft --clients 3', message: 'raft has no option --clients. Its bounds are --servers' },
    { line: 'raft --servers 9', message: '--servers must be from 1 to 5 for raft, not 9' },
    { line: 'chandra-toueg --servers 1', message: '--servers must be from 2 to 5 for chandra-toueg, not 1' },
    {
      line: 'ben-or --participants 3 --faults 2',
      message: 'invalid combination of bounds for ben-or: crash faults: n > 2f',
    },
    {
      line: 'paxos --acceptors 3 --accept-quorum 5',
      message: 'invalid combination of bounds for paxos: quorum sizes must be between',
    },
    { line: 'paxos --proposers 3 --acceptors 2', message: 'paxos: there cannot be more proposers than acceptors' },
    { line: 'dolev-strong --rounds 9', message: '--rounds must be from 0 to 5 for dolev-strong, not 9' },
    {
      line: 'byzantine-generals --participants 4 --rules 7',
      message: 'byzantine-generals: --rules is for three generals',
    },
    { line: 'raft --servers many', message: 'from 0 to 9999' },
    { line: 'raft --servrs 3', message: '--servers' },
    { line: 'raft --walks 5', message: '--walks requires --order random' },
    { line: 'raft --order random --all', message: '--all cannot be combined with --order random' },
    { line: 'raft --sleep-sets --order breadth', message: 'cannot be combined with --order breadth' },
    { line: 'raft --sleep-sets --symmetry 1', message: 'it is unknown which events of raft commute' },
    { line: 'two-phase-commit --sleep-sets', message: 'it is unknown which events of two-phase-commit commute' },
    { line: 'ping-pong --sleep-sets --duplicating 1', message: 'it is unknown which events of ping-pong commute' },
    { line: 'flp --sleep-sets', message: 'not supported for flp' },
    { line: '--artefact /dev/null', message: 'cannot be replayed: it does not begin with' },
  ])('$line', async ({ line, message }) => {
    const { code, stderr } = await explore(...line.split(' '))

    expect(code).toBe(2)
    expect(stderr).toContain(message)
  })
})

/** Returns the bounds, of any model, that a help text lists as options. */
function boundsListedIn(help: string): string[] {
  return [...boundNames].filter((bound) => help.includes(`\n  --${bound} <`))
}

test.each([
  ['explore', '--help'],
  ['help', 'explore'],
])('`synod %s %s` lists no bounds, and refers to the help of each model instead', async (...args) => {
  const { stdout } = await runCommandInProcess(args)

  expect(boundsListedIn(stdout)).toEqual([])
  expect(stdout).toContain('`synod explore MODEL --help`')
})

test.each(models)("synod explore $name --help lists only that model's bounds", async ({ name, parameters }) => {
  const { code, stdout } = await explore(name, '--help')

  const ownBounds = parameters.map((parameter) => parameter.name)
  expect(boundsListedIn(stdout).toSorted()).toEqual(ownBounds.toSorted())
  expect(code).toBe(0)
})

test('without arguments, the command lists the models, one per line', async () => {
  const { code, stdout } = await explore()

  const firstWords = stdout.split('\n').map((line) => line.split(' ')[0])
  expect(firstWords.slice(0, models.length)).toEqual(models.map(({ name }) => name))
  expect(code).toBe(0)
})

test('the shell completion script contains all bounds', async () => {
  const { stdout } = await runCommandInProcess(['completion', 'bash'])

  for (const bound of boundNames) expect(stdout).toContain(`--${bound}`)
})
