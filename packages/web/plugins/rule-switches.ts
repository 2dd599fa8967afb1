import { dirname, join } from 'node:path'
import { normalizePath, type Plugin } from 'vite'
import type { Rule, RuleLine } from '../src/session/rule.ts'
import { protocols, readFolder, readModule, web } from './files.ts'

/**
 * Compiles a switch for each file in `rules/` into the playground's copy of the protocols. A rule's edit names an
 * expression in the source (`on`), and the expression to evaluate instead while the rule is off (`off`). The library
 * has no such switches, so neither the server nor `replicate()` can reach a broken variant.
 */
export function ruleSwitches(): Plugin {
  const edits = readFolder<Rule>('rules').flatMap(([name, rule]) => rule.edits.map((edit) => ({ name, ...edit })))
  const switchModule = normalizePath(join(web, 'src/recording/rule-switch.ts'))

  return {
    name: 'rule-switches',
    enforce: 'pre',
    transform(source, id) {
      // The page gets a rule with its line of source code, in place of its edits.
      if (dirname(id) === normalizePath(join(web, 'rules'))) {
        const rule = JSON.parse(source) as Rule
        return { code: JSON.stringify({ ...rule, edits: undefined, line: lineOf(rule) }), map: null }
      }

      const moduleEdits = edits.filter(({ module }) => normalizePath(join(protocols, module)) === id)
      if (moduleEdits.length === 0) return undefined

      let code = source
      for (const { name, module, on, off } of moduleEdits) {
        const count = code.split(on).length - 1
        if (count !== 1) throw new Error(`rules/${name}.json: "${on}" occurs ${count} times in ${module}, not once`)

        // The call must not begin with a parenthesis: in code without semicolons, it would continue the previous line.
        // The replacement is a function, so that a `$` in the expression has no special meaning.
        code = code.replace(on, () => `switched('${name}', () => (${on}), () => (${off}))`)
      }

      return { code: `${code}\nimport { switched } from ${JSON.stringify(switchModule)}\n`, map: null }
    },
  }
}

/** Finds the rule's first edit in the source. */
function lineOf({ text, edits: [edit] }: Rule): RuleLine {
  if (edit === undefined) throw new Error(`The rule "${text}" has no edits`)

  const [head = '', tail = ''] = readModule(edit.module).split(edit.on)
  const lines = head.split('\n')
  return { ...edit, number: lines.length, before: lines.at(-1)?.trimStart() ?? '', after: tail.split('\n', 1)[0] ?? '' }
}
