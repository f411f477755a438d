// Prints the CPU time that the start of this process has taken, in milliseconds.
'use strict';

const { user, system } = process.cpuUsage();
console.log((user + system) / 1000);
