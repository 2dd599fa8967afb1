/** Runs the modules that switchable-source.ts has compiled, in a test's thread. */
import { readFileSync } from 'node:fs'
import { rewriteOnLoad } from './mutant.ts'

export interface Switched {
  /** A JSON file with the text of each module. */
  readonly texts: string
  /** The switch to turn on. A control run has none. */
  readonly on?: number
}

/** The values of `current` that are not the number of a switch. */
const none = -1
const importing = -2
/** The switch that is on. */
let current = none

/** Modules are evaluated only once, so these switches would come too late for some of the calls. */
const readByImports = new Set<number>()

const mutantSwitches = {
  isOn(number: number): boolean {
    if (current === importing) readByImports.add(number)
    return current === number
  },
  turnOn(number: number): void {
    if (readByImports.has(number)) throw new Error('the mutated function has already run during an import')
    current = number
  },
}

/** Turns the switch on after the test file's imports, so that the modules that later trials share are not affected. */
export function prepareSwitch({ texts, on = none }: Switched, testFile: string): void {
  if (!('mutantSwitches' in globalThis)) {
    Object.assign(globalThis, { mutantSwitches })
    const modules = JSON.parse(readFileSync(texts, 'utf8')) as Record<string, string>
    for (const [module, text] of Object.entries(modules)) rewriteOnLoad(module, () => text)
  }

  current = importing
  rewriteOnLoad(testFile, (text) => `mutantSwitches.turnOn(${on});${text}`)
}
