// The session that panels/saving.js has embedded in this file.
export const session = JSON.parse(document.getElementById('session').textContent)
