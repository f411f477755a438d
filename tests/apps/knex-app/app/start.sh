#!/bin/sh
# Process 1 is a shell, and a short script runs before the app. The shell reads all its output.
version=$(node -p process.version)
echo "starting with Node.js $version"
node server.js
