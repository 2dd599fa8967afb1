import { connect } from 'synod'
import type { machine } from './machine.ts'

export const queue = connect<typeof machine>(['127.0.0.1:7011', '127.0.0.1:7012', '127.0.0.1:7013'])
