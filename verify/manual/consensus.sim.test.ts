import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Machines } from './machines.ts'
import { workstation } from './steps.ts'

// Goal: the links and commands in docs/learn/consensus.md work. Each idea on that page has a heading and three lines:
// "Watch" names a lesson, "Run" a command, and "Code" a function.

const folder = join(import.meta.dirname, '../../docs/learn')
const page = readFileSync(join(folder, 'consensus.md'), 'utf8')
const ideas = page.split(/^### /m).slice(1)
/** From each "Run" line: the command, and the verb after it, which says what the command shows. */
const commands = [...page.matchAll(/^- Run: `(.+?)` (\w+)/gm)]

test('each idea has a lesson, a command and code', () => {
  expect(ideas).not.toEqual([])
  expect(commands).toHaveLength(ideas.length)
  for (const idea of ideas) expect(idea).toMatch(/^- Watch: `synod play .+\n- Run: .+\n- Code: \[`/m)
})

test('each function is declared in the file that it links to', () => {
  // A link looks like [`name`](file.ts). The name is a top-level declaration or a method.
  const missing = [...page.matchAll(/\[`(\w+)`\]\((.+?\.ts)\)/g)].filter(([, name, file = '']) => {
    const declaration = new RegExp(`^(export )?(function|const|class) ${name}\\b|^  (private )?${name}\\(.*\\{$`, 'm')
    return !declaration.test(readFileSync(join(folder, file), 'utf8'))
  })

  expect(missing.map(([link]) => link)).toEqual([])
})

test('each command that opens a lesson is followed by a link to it, under its title in the playground', () => {
  // Matches: `synod play NAME` ([TITLE](FOLDER/NAME.json))
  const lessons = [...page.matchAll(/`synod play ([\w-]+)` \(\[(.+?)\]\(([^)]+\/\1\.json)\)\)/g)]
  const playCommands = [...page.matchAll(/`synod play /g)]
  expect(lessons).toHaveLength(playCommands.length)

  for (const [, , title, file = ''] of lessons)
    expect(JSON.parse(readFileSync(join(folder, file), 'utf8'))).toHaveProperty('listing.title', title)
})

for (const [, command = '', verb] of commands) {
  test(`${command} works`, async () => {
    // `Machines` imitates the hosts that the manual speaks of. `workstation` is the reader's own.
    using machines = await Machines.create()
    const run = machines.start(workstation, command)

    // The page says that a command "finds" something if it ends with a violation. A crash also exits with 1, so look
    // for the hint on how to replay the violation.
    const findsViolation = verb === 'finds'
    const code = await run.exited
    expect({ code, output: run.output() }).toEqual({
      code: findsViolation ? 1 : 0,
      output: expect.stringMatching(findsViolation ? /--artefact/ : /\S/),
    })
    // The command that "reaches" something must list Figure 8 of the Raft paper among the coverage goals it has met.
    if (verb === 'reaches') expect(run.output()).toMatch(/^Reached:\n( {2}.*\n)* {2}.*Figure 8/m)
  })
}
