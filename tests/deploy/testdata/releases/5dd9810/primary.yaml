primary: true
