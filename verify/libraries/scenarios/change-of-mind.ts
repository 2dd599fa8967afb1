/** What a step throws to roll back its transaction. */
export const changeOfMind: Error = new Error('the application has changed its mind')
