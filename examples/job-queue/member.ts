import { replicate } from 'synod'
import { machine } from './machine.ts'

const node = process.argv[2]
if (node !== 'a' && node !== 'b' && node !== 'c') throw new Error('usage: node member.ts a|b|c')

const members = { a: '127.0.0.1:7001', b: '127.0.0.1:7002', c: '127.0.0.1:7003' }
const listen = { a: '127.0.0.1:7011', b: '127.0.0.1:7012', c: '127.0.0.1:7013' }[node]

const member = await replicate({ node, members, data: `./data/${node}`, machine, clients: { listen } })
process.once('SIGTERM', () => void member.close())

// The loop ends after `close`, and throws if the member stops by itself.
for await (const event of member.events({ all: true })) console.log(JSON.stringify(event))
console.log('stopped')
