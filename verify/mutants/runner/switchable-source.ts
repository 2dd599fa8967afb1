/** Compiles mutants into their modules, each behind a switch, so that one thread can try them all. */
import { readFileSync } from 'node:fs'
import { parseSync, Visitor } from 'rolldown/utils'
import type { Mutation } from './mutant.ts'

export interface SwitchableSource {
  /** The new text of each module. */
  readonly texts: Readonly<Record<string, string>>
  /** The number of each mutation's switch. A mutation that is not within one function body has none. */
  readonly switches: ReadonlyMap<Mutation, number>
}

interface Body {
  readonly type: string
  readonly start: number
  readonly end: number
}

/**
 * The innermost function around a mutation gets a second body, which runs while the switch is on. For example, `{ a }`
 * becomes `{ if (mutantSwitches.isOn(0)) { b } else { a } }`. switches.ts defines `mutantSwitches`.
 */
export function switchableSource(mutations: readonly Mutation[]): SwitchableSource {
  const texts: Record<string, string> = {}
  const switches = new Map<Mutation, number>()
  for (const [module, ofModule] of Map.groupBy(mutations, (mutation) => mutation.module)) {
    const text = readFileSync(module, 'utf8')
    const bodies = functionBodies(module, text)
    const changes = ofModule.flatMap((mutation) => changedBody(mutation, text, bodies) ?? [])

    const characters = text.split('')
    // Inner bodies come first, because nested arrow functions can end at the same character.
    for (const { mutation, body, mutated } of changes.toSorted((a, b) => b.body.start - a.body.start)) {
      const isOn = `mutantSwitches.isOn(${switches.size})`
      switches.set(mutation, switches.size)
      const [before, after] =
        body.type === 'BlockStatement' ? [`{ if (${isOn}) ${mutated} else `, '}'] : [`(${isOn} ? (${mutated}) : `, ')']
      characters[body.start] = `${before}${characters[body.start]}`
      characters[body.end - 1] = `${characters[body.end - 1]}${after}`
    }
    texts[module] = characters.join('')
  }
  return { texts, switches }
}

/** Finds the innermost body that is still a whole body after the mutation, and outside which nothing changes. */
function changedBody(
  mutation: Mutation,
  text: string,
  bodies: readonly Body[],
): { mutation: Mutation; body: Body; mutated: string } | undefined {
  const changed = text.replace(mutation.old, () => mutation.new)
  const growth = changed.length - text.length
  const changedBodies = functionBodies(mutation.module, changed)

  const body = bodies.findLast(
    ({ type, start, end }) =>
      changedBodies.some((other) => other.type === type && other.start === start && other.end === end + growth) &&
      changed.startsWith(text.slice(0, start)) &&
      changed.endsWith(text.slice(end)),
  )
  return body && { mutation, body, mutated: changed.slice(body.start, body.end + growth) }
}

/** Outer bodies come before inner ones. A text with a syntax error has none. */
function functionBodies(module: string, text: string): Body[] {
  const { program, errors } = parseSync(module, text, { showSemanticErrors: true })
  if (errors.length > 0) return []

  const bodies: Body[] = []
  const add = ({ body }: { readonly body: Body | null }): void => {
    if (body !== null) bodies.push(body)
  }
  new Visitor({ FunctionDeclaration: add, FunctionExpression: add, ArrowFunctionExpression: add }).visit(program)
  return bodies
}
