import { replicate } from 'synod'
import { serveParent } from './load.ts'

// The same counter as in go-member.

const [node = '', data = '', members = ''] = process.argv.slice(2)
const counter = await replicate({
  node,
  data,
  members: JSON.parse(members) as Readonly<Record<string, string>>,
  machine: {
    initial: () => ({ total: 0 }),
    apply: (state, command: { readonly add: number }) => ({ total: state.total + command.add }),
  },
})

await serveParent({
  get leads() {
    return counter.leads
  },
  send: (): Promise<unknown> => counter.propose({ add: 1 }),
})
